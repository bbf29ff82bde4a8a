"""Types of request data. Each one parses a value and describes it as a JSON Schema."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from starlette.exceptions import HTTPException
from starlette.requests import Request

from pgbaton.http._responses import members, number, read_object

Schema = dict[str, Any]


@dataclass(frozen=True)
class Type[T]:
    """A JSON value. `parse` takes the name to use in errors, and raises HTTPException."""

    schema: Schema
    parse: Callable[[str, Any], T]

    def checked_later(self, **constraints: Any) -> Type[T]:
        """Documents constraints that the database enforces, with its own errors and hints."""
        return Type(self.schema | constraints, self.parse)

    def converted[U](self, convert: Callable[[T], U]) -> Type[U]:
        return Type(self.schema, lambda name, value: convert(self.parse(name, value)))

    def or_null(self) -> Type[T | None]:
        return Type(
            nullable(self.schema),
            lambda name, value: None if value is None else self.parse(name, value),
        )


def integer(minimum: int, maximum: int) -> Type[int]:
    """An integer, which JSON may also write as 1.0."""

    def parse(name: str, value: Any) -> int:
        is_number = isinstance(value, int | float) and not isinstance(value, bool)
        if not (is_number and minimum <= value <= maximum and value == int(value)):
            raise HTTPException(400, f"{name} is not a whole number from {minimum} to {maximum}")
        return int(value)

    return Type({"type": "integer", "minimum": minimum, "maximum": maximum}, parse)


def matching(pattern: str, expected: str) -> Type[str]:
    """A string that matches `pattern`. `expected` describes it in the error."""

    def parse(name: str, value: Any) -> str:
        if not (isinstance(value, str) and re.fullmatch(pattern, value)):
            raise HTTPException(400, f"{name} is not {expected}")
        return value

    return Type({"type": "string", "pattern": pattern}, parse)


def array[T](item: Type[T]) -> Type[list[T]]:
    """A list. Errors number its entries from 1, as those of the SQL functions do."""

    def parse(name: str, value: Any) -> list[T]:
        if not isinstance(value, list):
            raise HTTPException(400, f"{name} is not a list")
        return [item.parse(f"entry {n} of {name}", entry) for n, entry in enumerate(value, 1)]

    return Type(array_of(item.schema), parse)


@dataclass(frozen=True)
class Object:
    """A named JSON object without other members. It parses to a dict with snake_case keys."""

    name: str
    required: dict[str, Type[Any]] = field(default_factory=dict)
    optional: dict[str, Type[Any]] = field(default_factory=dict)
    raw: str = ""
    """The member of a body that stays JSON text, so that its numbers keep every digit."""

    @property
    def schema(self) -> Schema:
        return object_of(
            {name: member.schema for name, member in self.required.items()},
            {name: member.schema for name, member in self.optional.items()},
        )

    def nested(self) -> Type[dict[str, Any]]:
        """This object as a member of another."""

        def parse(name: str, value: Any) -> dict[str, Any]:
            if not isinstance(value, dict):
                raise HTTPException(400, f"{name} is not an object")
            return self._parse(name, members(value, name, *self.required, *self.optional))

        return Type(ref(self.name), parse)

    async def read(self, request: Request) -> dict[str, Any]:
        """This object as the body of a request."""
        body = await read_object(request, *self.required, *self.optional, as_text=self.raw)
        return self._parse("the body", body)

    def _parse(self, what: str, given: dict[str, Any]) -> dict[str, Any]:
        for name in self.required:
            if name not in given:
                raise HTTPException(400, f"{what} has no {name}")
        types = self.required | self.optional
        # The order decides which error is reported: a set of options is checked as it was sent.
        names = [name for name in types if name in given] if self.required else given
        return {snake_case(name): types[name].parse(name, given[name]) for name in names}


@dataclass(frozen=True)
class Parameter[T]:
    """A query parameter or header."""

    name: str
    schema: Schema
    description: str
    read: Callable[[Request], T]
    location: str = "query"


def integer_parameter(
    name: str, description: str, default: int, minimum: int, maximum: int
) -> Parameter[int]:
    return Parameter(
        name,
        integer(minimum, maximum).schema,
        f"{description}; default {default}.",
        lambda request: number(request, name, default, minimum, maximum),
    )


def list_parameter[T](
    name: str, description: str, item: Type[T], max_distinct: int | None = None
) -> Parameter[list[T]]:
    """A repeated parameter. With `max_distinct`, duplicates are dropped before counting."""

    def read(request: Request) -> list[T]:
        values = [item.parse(name, value) for value in request.query_params.getlist(name)]
        if max_distinct is None:
            return values
        values = list(dict.fromkeys(values))
        if len(values) > max_distinct:
            raise HTTPException(400, f"there are {len(values)} {name}s: {max_distinct} at most")
        return values

    limit = {} if max_distinct is None else {"maxItems": max_distinct}
    return Parameter(name, array_of(item.schema) | limit, description, read)


def header[T](name: str, description: str, kind: Type[T]) -> Parameter[T | None]:
    def read(request: Request) -> T | None:
        return kind.parse(name, request.headers[name]) if name in request.headers else None

    return Parameter(name, kind.schema, description, read, "header")


def snake_case(name: str) -> str:
    return re.sub("[A-Z]", lambda capital: f"_{capital[0].lower()}", name)


def object_of(required: dict[str, Schema], optional: dict[str, Schema] | None = None) -> Schema:
    return {
        "type": "object",
        "properties": required | (optional or {}),
        "required": list(required),
        "additionalProperties": False,
    }


def array_of(items: Schema) -> Schema:
    return {"type": "array", "items": items}


def nullable(schema: Schema) -> Schema:
    return {"anyOf": [schema, {"type": "null"}]}


def ref(name: str) -> Schema:
    return {"$ref": f"#/components/schemas/{name}"}
