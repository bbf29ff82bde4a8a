"""Models of pydantic, which need not be installed, to JSON values and back."""

from __future__ import annotations

import dataclasses
import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import lru_cache
from operator import is_not
from typing import Any, Self, get_args, get_type_hints, is_typeddict

from pgbaton._serde import digits
from pgbaton._serde.annotations import has_decimal

STYLES: dict[str, dict[str, bool]] = {
    "": {"by_alias": True},
    "input": {"by_alias": True, "round_trip": True},
    "names": {"by_alias": False, "round_trip": True},
    "set": {"by_alias": True, "round_trip": True, "exclude_unset": True},
    "set names": {"by_alias": False, "round_trip": True, "exclude_unset": True},
}
"""Ways to dump a model, in the order in which they are tried. Jobs store these names."""

# Not an argument, because subclasses of Codec override encode(value) and decode(value, hint).
_style = ContextVar("style", default="")


@contextmanager
def styled(style: str) -> Iterator[None]:
    token = _style.set(style)
    try:
        yield
    finally:
        _style.reset(token)


def dump(model: Any) -> Any:
    return model.model_dump(mode="json", **STYLES[_style.get()])


def load(kind: Any, value: Any) -> Any:
    is_exact = _needs_digits(kind, value)
    try:
        if is_exact:
            return _with_digits(kind.model_validate, value)
        return kind.model_validate(value, **_lookup())
    except ValueError:
        with suppress(TypeError, ValueError):  # strict fields take a date as text only from JSON
            model = kind.model_validate_json(json.dumps(value), **_lookup())
            return _with_digits(kind.model_validate, value, strict=False) if is_exact else model
        raise


def load_annotated(hint: Any, value: Any) -> Any:
    """For annotations that msgspec does not support, such as unions of models."""
    try:
        text = json.dumps(value)
    except TypeError:  # already decoded, as by Spark's payload_schema
        return adapter(hint).validate_python(value, **_lookup())
    if not _needs_digits(hint, value):
        return adapter(hint).validate_json(text, **_lookup())
    try:
        return _with_digits(adapter(hint).validate_python, value)
    except ValueError:
        adapter(hint).validate_json(text, **_lookup())  # raises unless strict fields accept it
        return _with_digits(adapter(hint).validate_python, value, strict=False)


class _Number(float):
    """pydantic makes a Decimal from the `str` of a float. From JSON text it would round it."""

    __slots__ = ("_text",)
    _text: str

    def __new__(cls, text: str) -> Self:
        number = super().__new__(cls, text)
        number._text = text
        return number

    def __str__(self) -> str:
        return self._text


def _needs_digits(hint: Any, value: Any) -> bool:
    return digits.are_any_kept() and has_decimal(hint) and digits.are_kept_in(value)


def _with_digits(validate: Callable[..., Any], value: Any, **options: bool) -> Any:
    return _with_plain_floats(validate(digits.replaced(value, _Number), **options, **_lookup()))


def _with_plain_floats(value: Any) -> Any:
    """Replaces each _Number that a field of any type has kept."""
    if isinstance(value, _Number):
        return float(value)
    if isinstance(value, dict):
        for key, part in value.items():
            if (plain := _with_plain_floats(part)) is not part:
                value[key] = plain
    elif isinstance(value, list | tuple | set | frozenset):
        items = [_with_plain_floats(item) for item in value]
        if any(map(is_not, items, value, strict=True)):
            return getattr(type(value), "_make", type(value))(items)
    elif hasattr(value, "model_extra"):
        _with_plain_floats([vars(value), value.model_extra])
    elif dataclasses.is_dataclass(value):
        for field in dataclasses.fields(value):
            part = getattr(value, field.name, None)
            if (plain := _with_plain_floats(part)) is not part:
                object.__setattr__(value, field.name, plain)
    return value


def adapter(hint: Any) -> Any:
    return _adapter(hint, repr(hint))


@lru_cache
def _adapter(hint: Any, spelling: str) -> Any:
    """`spelling` is in the cache key because unions are equal whatever their order."""
    from pydantic import PydanticUserError, TypeAdapter

    try:
        return TypeAdapter(hint)
    except PydanticUserError as error:
        raise TypeError(str(error)) from error


def has_model(hint: Any, seen: tuple[Any, ...] = ()) -> bool:
    if hasattr(hint, "model_validate"):
        return True
    if hint in seen:
        return False
    parts = [*get_args(hint), getattr(hint, "__value__", None)]  # of a `type` statement
    if dataclasses.is_dataclass(hint) or is_typeddict(hint):
        parts += get_type_hints(hint).values()
    return any(has_model(part, (*seen, hint)) for part in parts)


def _lookup() -> dict[str, bool]:
    return {} if STYLES[_style.get()]["by_alias"] else {"by_alias": False, "by_name": True}
