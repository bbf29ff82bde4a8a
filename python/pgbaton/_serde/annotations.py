"""The classes that an annotation mentions."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator
from contextlib import suppress
from decimal import Decimal
from functools import lru_cache
from typing import Any, get_args, get_origin, get_type_hints, is_typeddict


def classes_in(hint: Any) -> Iterator[type]:
    """At any depth: in collections, unions, aliases and the fields of classes."""
    seen: list[Any] = []
    waiting = [hint]
    while waiting:
        if (one := waiting.pop()) is None or any(one is other for other in seen):
            continue
        seen.append(one)
        if isinstance(one, type):
            yield one
            waiting += _field_hints(one)
        else:
            waiting += [get_origin(one), *get_args(one)]
            # Of a `type` statement, a NewType and a type variable.
            waiting += [getattr(one, n, None) for n in ("__value__", "__supertype__", "__bound__")]


def custom_classes_in(hint: Any) -> Iterator[type]:
    """Those that msgspec leaves to its `dec_hook`."""
    from msgspec import inspect, structs

    seen: set[int] = set()
    root = inspect.type_info(hint)  # keeps all its parts alive, so their ids stay unique
    waiting: list[Any] = [root]
    while waiting:
        if isinstance(one := waiting.pop(), inspect.CustomType):
            yield one.cls
        elif isinstance(one, tuple):
            waiting += one
        elif isinstance(one, inspect.Field):
            waiting.append(one.type)
        elif isinstance(one, inspect.Type) and id(one) not in seen:
            seen.add(id(one))
            waiting += structs.astuple(one)


def has_decimal(hint: Any) -> bool:
    try:
        return _has_decimal(hint)
    except TypeError:  # not hashable
        return _has_decimal.__wrapped__(hint)


@lru_cache
def _has_decimal(hint: Any) -> bool:
    return any(issubclass(kind, Decimal) for kind in classes_in(hint))


def _field_hints(kind: Any) -> list[Any]:
    if hasattr(kind, "model_validate"):
        if not getattr(kind, "__pydantic_complete__", True):
            kind.model_rebuild(raise_errors=False)
        return [field.annotation for field in getattr(kind, "model_fields", {}).values()]
    marks = ("__struct_fields__", "__attrs_attrs__", "_fields")
    if dataclasses.is_dataclass(kind) or is_typeddict(kind) or any(hasattr(kind, m) for m in marks):
        with suppress(NameError):  # decoding reports it
            # The bases hold the arguments of a generic parent.
            return [*get_type_hints(kind).values(), *getattr(kind, "__orig_bases__", ())]
    return []
