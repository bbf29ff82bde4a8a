"""The digits of JSON numbers that a float does not keep, such as those of 12.50.

A payload is parsed before its annotations are known, and hooks and decoders expect plain floats.
So the digits are kept on the side, by the identity of each float, for as long as its payload
lives. A decoder may rearrange the payload, and the codec still finds them for a Decimal.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from decimal import Decimal
from functools import partial
from typing import Any
from weakref import WeakValueDictionary

SAFE_LENGTH = 15
"""A float keeps the value of any number of this many characters."""


@dataclass(frozen=True, slots=True, weakref_slot=True)
class Digits:
    """While this lives, so does the float, and no other object has its id."""

    number: float
    text: str


_BY_ID: WeakValueDictionary[int, Digits] = WeakValueDictionary()


class _Holder:
    """A payload that keeps the digits of its floats alive, also in a copy or another process."""

    _digits: list[Digits]

    def __reduce__(self) -> tuple[Any, ...]:
        plain = dict(self) if isinstance(self, dict) else list(self)  # type: ignore[call-overload]
        return _restored, (plain, [_text_of(number) for number in _floats(plain)])


class _Object(_Holder, dict[str, Any]):
    pass


class _Array(_Holder, list[Any]):
    pass


def parse_float(kept: list[Digits], text: str) -> float:
    """A plain float. If it lacks digits of the text, they are known for as long as `kept` lives."""
    number = float(text)
    if (text[-1] == "0" or len(text) > SAFE_LENGTH) and f"{Decimal(repr(number)):f}" != text:
        kept.append(_noted(number, text))
    return number


def parse(text: str, kept: list[Digits]) -> Any:
    """Like `json.loads`, with `parse_float`."""
    return json.loads(text, parse_float=partial(parse_float, kept))


def holding(value: Any, kept: list[Digits]) -> Any:
    """An equal dict or list that keeps the digits alive."""
    if not kept or not isinstance(value, dict | list):
        return value
    holder = _Object(value) if isinstance(value, dict) else _Array(value)
    holder._digits = kept
    return holder


def are_any_kept() -> bool:
    return bool(_BY_ID)


def are_kept_in(value: Any) -> bool:
    return any(id(number) in _BY_ID for number in _floats(value))


def replaced(value: Any, make: Callable[[str], Any]) -> Any:
    """A copy in which `make(digits)` stands for each float whose digits are kept."""
    if isinstance(value, dict):
        return {name: replaced(part, make) for name, part in value.items()}
    if isinstance(value, list):
        return [replaced(part, make) for part in value]
    text = _text_of(value) if isinstance(value, float) else None
    return value if text is None else make(text)


def _text_of(number: float) -> str | None:
    found = _BY_ID.get(id(number))
    return None if found is None else found.text


def _noted(number: float, text: str) -> Digits:
    return _BY_ID.setdefault(id(number), Digits(number, text))


def _floats(value: Any) -> Iterator[float]:
    if isinstance(value, float):
        yield value
    elif isinstance(value, dict | list):
        for part in value.values() if isinstance(value, dict) else value:
            yield from _floats(part)


def _restored(plain: Any, texts: list[str | None]) -> Any:
    pairs = zip(_floats(plain), texts, strict=True)
    return holding(plain, [_noted(number, text) for number, text in pairs if text])
