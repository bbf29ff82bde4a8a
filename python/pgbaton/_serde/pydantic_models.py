"""Models of pydantic, which need not be installed, to JSON values and back."""

from __future__ import annotations

import dataclasses
import json
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import lru_cache
from typing import Any, get_args, get_type_hints, is_typeddict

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
    try:
        return kind.model_validate(value, **_lookup())
    except ValueError:
        with suppress(TypeError, ValueError):  # strict fields take a date as text only from JSON
            return kind.model_validate_json(json.dumps(value), **_lookup())
        raise


def load_annotated(hint: Any, value: Any) -> Any:
    """For annotations that msgspec does not support, such as unions of models."""
    try:
        text = json.dumps(value)
    except TypeError:  # already decoded, as by Spark's payload_schema
        return adapter(hint).validate_python(value, **_lookup())
    return adapter(hint).validate_json(text, **_lookup())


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
