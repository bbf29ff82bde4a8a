"""Parses a payload or result a second time if a Decimal may need the digits of its numbers."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from typing import Any, Protocol
from weakref import WeakSet

from pgbaton._client.calls import Rows
from pgbaton._client.protocol import ExchangeRow
from pgbaton._serde import digits
lazy from pgbaton.models import ClaimedJob, JobOutcome

type TextAt = Callable[[int, int], str]
"""The JSON text in a row and column."""

_FRACTION = re.compile(r"\.\d")


class Reader(Protocol):
    """What decodes payloads, such as a task."""

    @property
    def _needs_digits(self) -> bool: ...


_READERS: dict[tuple[str, str | None], WeakSet[Reader]] = {}
_OF_RESULTS: ContextVar[list[digits.Digits] | None] = ContextVar("digits", default=None)


def add_reader(reader: Reader, queue: str, job_types: Iterable[str | None]) -> None:
    """While it lives, it is asked about each claim of these jobs. None stands for all types."""
    for job_type in job_types:
        _READERS.setdefault((queue, job_type), WeakSet()).add(reader)


@contextmanager
def exact_results() -> Iterator[None]:
    """Keeps the digits of the results that are read in the block, until its end."""
    token = _OF_RESULTS.set([])
    try:
        yield
    finally:
        _OF_RESULTS.reset(token)


def keep_digits(kind: type | None, columns: Sequence[str], rows: Rows, text_at: TextAt) -> None:
    """Replaces the rows whose digits are needed by equal ones."""
    if _READERS and (kind is ExchangeRow or kind is ClaimedJob):
        queue, job_type = columns.index("queue"), columns.index("job_type")
        wanted = {pair for pair in {(row[queue], row[job_type]) for row in rows} if _asks(*pair)}
        for place, row in enumerate(rows if wanted else ()):
            if (row[queue], row[job_type]) in wanted:
                _parse_again(rows, place, columns.index("payload"), text_at, None)
    elif kind is JobOutcome and (kept := _OF_RESULTS.get()) is not None:
        for place in range(len(rows)):
            _parse_again(rows, place, columns.index("result"), text_at, kept)


def _asks(queue: str, job_type: str | None) -> bool:
    readers = (*_READERS.get((queue, job_type), ()), *_READERS.get((queue, None), ()))
    return any(reader._needs_digits for reader in readers)


def _parse_again(
    rows: Rows, place: int, column: int, text_at: TextAt, outer: list[digits.Digits] | None
) -> None:
    """The value holds its digits itself, unless there is an `outer` list for them."""
    row: list[Any] = list(rows[place])
    if not isinstance(row[column], dict | list | float):
        return
    with suppress(ValueError, RecursionError):  # the first reading stays
        if _FRACTION.search(text := text_at(place, column)):
            kept = [] if outer is None else outer
            value = digits.parse(text, kept)
            row[column] = digits.holding(value, kept) if outer is None else value
            rows[place] = tuple(row)
