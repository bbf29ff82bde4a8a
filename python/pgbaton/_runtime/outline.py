"""All that an exception group says, for when its traceback is too long to be stored."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from traceback import TracebackException

from pgbaton._runtime.frames import location_in

MAX_OUTLINE = 40_000
"""With the traceback, it stays within the 65,536 characters that the server keeps."""
LEAST_SHARE = 100
"""The characters that an exception keeps, however many others there are."""

Entry = tuple[int, str, str]
"""The depth of an exception, its text with its notes, and where it was raised."""


def has_group(report: TracebackException) -> bool:
    return any(one.exceptions for one in _chain(report))


def outline_of(report: TracebackException) -> str:
    """Each distinct exception once, with one line of code. A long text cannot displace others."""
    counts = Counter(_entries(report, 0))
    share = _share([len(text) for _, text, _ in counts], MAX_OUTLINE // 2)
    lines, last_place = [], ""
    for (depth, text, place), count in counts.items():
        own = (text if len(text) <= share else f"{text[:share]}...").splitlines()
        own += [f"  ({count} times)"] if count > 1 else []
        own += [f"  at {place}"] if place and place != last_place else []
        lines += [f"{'  ' * depth}| {line}\n" for line in own]
        last_place = place
    return "".join(lines)


def _entries(report: TracebackException, depth: int) -> Iterator[Entry]:
    for one in _chain(report):
        text = "".join(one.format_exception_only()).rstrip()
        frame = location_in(one.stack)
        place = "" if frame is None else f"{frame.filename}:{frame.lineno} in {frame.name}"
        yield depth, text if one is report else f"caused by {text}", place
        for member in one.exceptions or ():
            yield from _entries(member, depth + 1)


def _chain(report: TracebackException | None) -> Iterator[TracebackException]:
    """It and its causes, as far as a traceback shows them."""
    while report is not None:
        yield report
        report = report.__cause__ or (None if report.__suppress_context__ else report.__context__)


def _share(lengths: list[int], room: int) -> int:
    """The length to which the longest texts must be cut, so that all fit."""
    for done, length in enumerate(sorted(lengths)):
        if length > (share := room // (len(lengths) - done)):
            return max(share, LEAST_SHARE)
        room -= length
    return max(lengths)
