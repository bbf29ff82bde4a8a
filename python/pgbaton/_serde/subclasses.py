"""Converts between the supported scalar types and their subclasses."""

from __future__ import annotations

from collections.abc import Callable
from traceback import walk_tb
from typing import Any

# Each makes an instance of a class from a value of a related one. They call the methods of the base
# type, since a subclass may redefine `str(value)` or `value.seconds`. The keys are names because
# freezegun replaces the classes in all modules.
_CONVERTERS: dict[str, Callable[[Any, Any, Any], Any]] = {
    "builtins.str": lambda kind, base, value: kind(base.__str__(value)),
    "builtins.int": lambda kind, base, value: kind(base.__int__(value)),
    "builtins.float": lambda kind, base, value: kind(base.__float__(value)),
    "builtins.bytes": lambda kind, base, value: kind(bytes(memoryview(value))),
    "builtins.bytearray": lambda kind, base, value: kind(bytes(memoryview(value))),
    "decimal.Decimal": lambda kind, base, value: kind(base.__str__(value)),
    "pathlib.PurePath": lambda kind, base, value: kind(base.__str__(value)),
    "datetime.date": lambda kind, base, value: kind(*_date(value)),
    "datetime.time": lambda kind, base, value: kind(*_time(value), **_zone(value)),
    "datetime.datetime": lambda kind, base, value: kind(
        *_date(value), *_time(value), **_zone(value)
    ),
    "datetime.timedelta": lambda kind, base, value: kind(
        **{name: getattr(base, name).__get__(value) for name in ("days", "seconds", "microseconds")}
    ),
}
_SAMPLES: dict[str, tuple[Any, ...]] = {
    "datetime.date": (2000, 1, 1),
    "datetime.datetime": (2000, 1, 1),
}
"""Arguments for a value of each base type that needs some."""


def base_of(kind: type) -> type | None:
    """The supported scalar type that a class derives from, if any."""
    return next((base for base in kind.__mro__ if _name(base) in _CONVERTERS), None)


def converted(value: Any, kind: type, base: type) -> Any:
    """The value as an instance of `kind`. Both derive from `base`."""
    return _CONVERTERS[_name(base)](kind, base, value)


def check_constructor(kind: type, base: type) -> None:
    """Raises TypeError if `converted` cannot call the class with the parts of a `base`.

    An error from inside the constructor is no reason: it may accept other values than the sample.
    """
    sample = base(*_SAMPLES.get(_name(base), ()))
    try:
        converted(sample, kind, base)
    except Exception as error:
        frames = [frame for frame, _ in walk_tb(error.__traceback__)]
        if isinstance(error, TypeError) and frames[-1].f_globals is globals():
            raise TypeError(
                f"{kind.__name__} cannot be made from a {base.__name__} ({error}):"
                " add it to the codec"
            ) from None


def own_attributes(value: Any) -> list[str]:
    """The public attributes that a subclass has stored on the value, in its dict or in slots."""
    state = object.__getstate__(value)
    parts: Any = state if isinstance(state, tuple) else [state]
    return [name for part in parts for name in part or () if not name.startswith("_")]


def _name(kind: type) -> str:
    return f"{kind.__module__}.{kind.__qualname__}"


def _date(value: Any) -> tuple[int, int, int]:
    return value.year, value.month, value.day


def _time(value: Any) -> tuple[int, int, int, int]:
    return value.hour, value.minute, value.second, value.microsecond


def _zone(value: Any) -> dict[str, Any]:
    """A decoded value has no fold, and pandas refuses even `fold=0` beside the fields."""
    return {"tzinfo": value.tzinfo} | ({"fold": 1} if value.fold else {})
