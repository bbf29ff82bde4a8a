"""Builds a client's SQL calls and decodes their results.

A call is `select COLUMNS from pgbaton.name(parameter => value, ...)` with only the parameters that
were given, so the server's defaults apply. It names its columns, so it stays prepared when an
upgrade adds one. Results come in binary form, which does not depend on the session's DateStyle and
IntervalStyle.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from functools import cache, cached_property
from struct import Struct
from typing import Any, get_type_hints
from weakref import WeakSet

from psycopg import AsyncCursor, Cursor
from psycopg.abc import Buffer
from psycopg.adapt import AdaptersMap, Dumper, Loader, PyFormat
from psycopg.postgres import register_default_adapters, types
from psycopg.pq import Format
from psycopg.pq.abc import PGresult

from pgbaton import install
from pgbaton._assemble import precedence
from pgbaton._serde import jsonb
from pgbaton._serde.arguments import Argument, JsonList
from pgbaton._serde.json_text import JsonText
from pgbaton.errors import IncompatibleServer
from pgbaton.models import UnreadableJson

Rows = list[tuple[Any, ...]]
Required = Mapping[str, Argument]


CHECKED: WeakSet[object] = WeakSet()
"""The driver connections whose database is recent enough, so that a new client need not ask."""


class JsonbLoader(Loader):
    """Reads jsonb in the connection's client_encoding; psycopg's loader assumes UTF-8."""

    format = Format.BINARY

    @cached_property
    def _encoding(self) -> str:
        return self.connection.info.encoding if self.connection else "utf-8"

    def load(self, data: Buffer) -> Any:
        text = str(data[1:], self._encoding)  # the first byte is a version
        try:
            return _DECODE(text)[0]  # jsonb has no white space around it
        except ValueError, RecursionError:
            return parsed(text)


_DECODE = json.JSONDecoder().raw_decode


def parsed(text: str) -> Any:
    """Decodes JSON. An unreadable value does not raise, so that the other rows are not lost."""
    try:
        return json.loads(text)
    except (ValueError, RecursionError) as error:
        return UnreadableJson(text, str(error).partition(";")[0])


class JsonTextLoader(JsonbLoader):
    """Leaves jsonb as the text that the server sent."""

    def load(self, data: Buffer) -> JsonText:
        return JsonText(str(bytes(data)[1:], self._encoding))


class JsonListDumper(Dumper):
    """Writes a list of JSON texts as a jsonb[]."""

    format = Format.BINARY
    oid = jsonb.ARRAY_OID

    def dump(self, obj: JsonList) -> bytes:
        encoding = self.connection.info.encoding if self.connection else "utf-8"
        parts = [jsonb.array_head(len(obj))]
        for text in obj:
            if text is None:
                parts.append(jsonb.NULL)
            else:
                data = text.encode(encoding)
                parts += (_ELEMENT.pack(len(data) + 1, jsonb.VERSION), data)
        return b"".join(parts)


_ELEMENT = Struct("!iB")

_PLAIN = AdaptersMap(types=types)
"""psycopg's default adapters."""
register_default_adapters(_PLAIN)
_TEXT_DUMPER = _PLAIN.get_dumper(str, PyFormat.AUTO)
_JSONB = types["jsonb"].oid
_OIDS = tuple(types[name].oid for name in ("int8", "interval", "timestamptz"))
_LOADERS = [(oid, _PLAIN.get_loader(oid, Format.BINARY)) for oid in _OIDS]
"""The default loaders of types that applications often override."""


def adapt(adapters: AdaptersMap, jsonb_loader: type[Loader]) -> None:
    """Gives a cursor our adapters, overriding those that the application registered."""
    adapters.register_loader(_JSONB, jsonb_loader)
    adapters.register_dumper(JsonList, JsonListDumper)
    if adapters.get_dumper(str, PyFormat.AUTO) is not _TEXT_DUMPER:
        adapters.register_dumper(str, _TEXT_DUMPER)
    for oid, loader in _LOADERS:
        if loader is not None and adapters.get_loader(oid, Format.BINARY) is not loader:
            adapters.register_loader(oid, loader)


def column_names(result: PGresult | None) -> list[str]:
    """Cheaper than cursor.description, which looks up each column's type."""
    assert result is not None
    return [(name or b"").decode() for name in map(result.fname, range(result.nfields))]


def jsonb_text(cursor: Cursor[Any] | AsyncCursor[Any], row: int, column: int) -> str:
    """A value of the cursor's result as the server sent it."""
    assert cursor.pgresult is not None
    data = cursor.pgresult.get_value(row, column) or b""
    return str(data[1:], cursor.connection.info.encoding)


def unchanged(value: Any) -> Any:
    """Returns the value as psycopg loaded it, which may be None."""
    return value


def json_object(value: Any) -> dict[str, Any]:
    """Decodes a JSON object that the server built."""
    return dict(json.loads(value) if isinstance(value, JsonText) else value)


def column_list(kind: type) -> str:
    return ", ".join(f'"{name}"' for name in get_type_hints(kind))


@cache
def statement(function: str, parameters: tuple[str, ...], kind: type | None) -> bytes:
    """`kind` has a field for each column; None for a function that returns single values."""
    columns = column_list(kind) if kind else f'"{function}"'
    arguments = ", ".join(f"{name} => %({name})s" for name in parameters)
    # All are names in this package's own source.
    return f"select {columns} from pgbaton.{function}({arguments})".encode()  # noqa: S608


def check_version(theirs: str) -> None:
    """Raises IncompatibleServer if the database is older than this package."""
    if precedence(theirs) < precedence(install.version()):
        raise IncompatibleServer(
            f"the database has pgbaton {theirs}, which is older than this package,"
            f" {install.version()}: run `pgbaton upgrade` first"
        )
