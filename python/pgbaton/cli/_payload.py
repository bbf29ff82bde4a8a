"""JSON from an argument, a file or stdin, kept as it is written."""

from __future__ import annotations

import re
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, nullcontext
from decimal import Decimal
from json import JSONDecodeError, JSONDecoder
from pathlib import Path
from typing import Any

import typer

from pgbaton._client.payload_size import fitting
from pgbaton._serde.json_text import JsonText, checked, members_of, read, write
from pgbaton._util.encoding import TextReader
from pgbaton._util.text import quoted
from pgbaton.cli._records import MAX_RECORD, TOO_LARGE, either, names_like

MAX_KEY_LENGTH = 1024
_KEY = JSONDecoder(parse_int=JsonText, parse_float=JsonText)

type Members = Mapping[str, str]
"""Those of a JSON object. Each is JsonText, or else the value of a string."""


class Written(str):
    """A JSON object that was written from these members, and so needs no parsing."""

    members: Members


@contextmanager
def open_text(path: str, encoding: str | None = None, advice: str = "") -> Iterator[TextReader]:
    """Opens a file, or stdin for -. A ValueError while reading it becomes a usage error."""
    with nullcontext(sys.stdin.buffer) if path == "-" else Path(path).open("rb") as file:
        try:
            yield TextReader(file, encoding, advice)
        except ValueError as error:
            raise typer.BadParameter(str(error)) from error


def read_json(argument: str, name: str = "payload", encoding: str | None = None) -> JsonText:
    """Accepts literal JSON, @file, or - for stdin."""
    if argument != "-" and not argument.startswith("@"):
        return parse(argument, name)
    with open_text(argument.replace("@", "./" if argument == "@-" else "", 1), encoding) as reader:
        if len(text := reader.read(MAX_RECORD + 1)) > MAX_RECORD:
            raise ValueError(TOO_LARGE)
    return fitting(parse(text, name), name)


def parse(text: str, name: str) -> JsonText:
    return JsonText(text) if isinstance(text, Written) else _json(checked, text, name)


def parse_object(text: str, name: str) -> Members | None:
    """The members of a JSON object; None for any other JSON value."""
    return text.members if isinstance(text, Written) else _json(members_of, text, name)


def _json[T](parsed: Callable[[str], T], text: str, name: str) -> T:
    try:
        return parsed(text)
    except ValueError as error:
        raise typer.BadParameter(
            f"the {name} is not JSON: {_why(error)}. A JSON string needs quotes: '\"text\"'"
        ) from error
    except RecursionError as error:
        raise typer.BadParameter(f"the {name} is nested too deeply") from error


def _why(error: ValueError) -> str:
    """Describes a JSON error. A one-line record gets no line number: the caller adds the file's."""
    if isinstance(error, JSONDecodeError) and error.lineno == 1:
        return f"{error.msg} at character {error.colno}"
    return str(error)


def field_text(payload: str | Members, field: str) -> str:
    """A field as jsonb's ->> returns it, so that values that are equal in SQL give the same key."""
    members = (parse_object(payload, "payload") or {}) if isinstance(payload, str) else payload
    names = names_like(field, members)
    if len(names) > 1:
        raise typer.BadParameter(f"the field {quoted(field)} may be {either(names)}")
    value = members[names[0]] if names else JsonText("null")
    if not isinstance(value, JsonText):
        return value
    if value == "null":
        raise typer.BadParameter(f"a payload has no field {quoted(field)}")
    if value.startswith('"'):
        return str(read(value))
    try:
        return _jsonb_text(_KEY.decode(value))
    except RecursionError as error:
        raise typer.BadParameter("the key is nested too deeply") from error


def check_spaces(what: str, name: object) -> None:
    """Refuses a name from a file that would differ from its neighbours only by a stray space."""
    if isinstance(name, str) and name != name.strip().strip("\u200b\ufeff"):
        raise typer.BadParameter(
            f"the {what} {quoted(name)} starts or ends with a space, which would make it another"
            f" {what}; remove the space"
        )


def _jsonb_text(value: Any) -> str:
    """Formats a value as PostgreSQL prints jsonb, which sorts names by length, then by bytes."""
    if isinstance(value, JsonText):
        return _digits(value)
    if isinstance(value, list):
        return "[" + ", ".join(map(_jsonb_text, value)) + "]"
    if isinstance(value, dict):
        names = sorted(value, key=lambda name: (len(name.encode()), name))
        return "{" + ", ".join(f"{write(name)}: {_jsonb_text(value[name])}" for name in names) + "}"
    return write(value)


def _digits(number: str) -> str:
    """Formats a number without an exponent."""
    value = Decimal(number)
    if value and abs(value.adjusted()) > MAX_KEY_LENGTH:
        raise typer.BadParameter("the number is too long for a key")
    return format(value.copy_abs() if value == 0 else value, "f")


def line_error(number: int, error: Exception) -> typer.BadParameter:
    """The error for an invalid record, with its line number."""
    cause = error.message if isinstance(error, typer.BadParameter) else _of_json(str(error))
    return typer.BadParameter(f"line {number:,}: {cause}")


# Expected types, as Python's errors name them and as JSON does.
_PASS = {
    "pass a str, an int or a UUID": "pass text in quotes, or a whole number",
    "pass a str": "pass a string in quotes",
    "pass an int": "pass a whole number, in digits only",
    "pass True or False": "pass true or false",
    "pass a dict of strings": "pass an object of strings",
}


def _of_json(message: str) -> str:
    """Rewords the client's error about a job for the author of a JSON file."""
    message = re.sub(r"pass .*timedelta.* or text", "pass text", message.removeprefix("job 1: "))
    for ours, theirs in _PASS.items():
        message = message.replace(ours, theirs)
    return message
