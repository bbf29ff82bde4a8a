"""Tells the application's frames in a traceback from those of pgbaton and of libraries."""

from __future__ import annotations

import os
import sysconfig
from collections.abc import Sequence
from itertools import dropwhile
from pathlib import Path
from traceback import FrameSummary, TracebackException, extract_tb, walk_tb

OURS = f"{Path(__file__).parent.parent}{os.sep}"
STANDARD_LIBRARY = f"{sysconfig.get_path('stdlib')}{os.sep}"
CALLERS = {"asgiref", "django"}
"""Packages through which a Django task is called."""
MOST_MEMBERS = 200
"""More than fit in a stored traceback. Python's default would leave out all but 15."""


def location_of(error: BaseException) -> FrameSummary | None:
    """The innermost frame of the application."""
    return location_in(extract_tb(error.__traceback__))


def location_in(stack: Sequence[FrameSummary]) -> FrameSummary | None:
    frames = [frame for frame in stack if not _is_plumbing(frame)]
    own = [frame for frame in frames if _package(frame) is None and frame.filename[:1] != "<"]
    if not own:  # the application is installed: it is the package that was called first
        called = [frame for frame in frames if _package(frame) not in CALLERS]
        own = [frame for frame in called if _package(frame) == _package(called[0])]
    return own[-1] if own else None


def cause_of(error: BaseException) -> BaseException | None:
    """What it was raised from or given as its message, or what its raiser had caught.

    An exception that the caller of the handler was handling meanwhile is no cause.
    """
    if error.__cause__ is not None:
        return error.__cause__
    if error.args and isinstance(error.args[0], BaseException):
        return error.args[0]
    context = None if error.__suppress_context__ else error.__context__
    if context is None or context.__traceback__ is None:
        return None
    catcher = context.__traceback__.tb_frame
    return context if any(frame is catcher for frame, _ in walk_tb(error.__traceback__)) else None


def is_raised_by_us(error: BaseException) -> bool:
    """Whether its innermost frame is pgbaton's."""
    return any(frame.filename.startswith(OURS) for frame in extract_tb(error.__traceback__)[-1:])


def report_of(error: BaseException) -> TracebackException:
    """The traceback, without the frames through which pgbaton called the handler."""
    report = TracebackException.from_exception(
        error, compact=True, max_group_width=MOST_MEMBERS, max_group_depth=MOST_MEMBERS
    )
    theirs = [place for place, frame in enumerate(report.stack) if not _is_plumbing(frame)]
    if theirs:
        above = report.stack[theirs[0] : theirs[-1]]
        report.stack[: theirs[-1]] = [one for one in above if not one.filename.startswith(OURS)]
    return report


def from_handler(stack: Sequence[FrameSummary]) -> list[FrameSummary]:
    """A live stack without the frames through which pgbaton called the handler."""
    ours = next((at for at, frame in enumerate(stack) if frame.filename.startswith(OURS)), 0)
    return list(dropwhile(_is_plumbing, stack[ours:]))


def _is_plumbing(frame: FrameSummary) -> bool:
    """Whether the frame belongs to pgbaton or the standard library."""
    if frame.filename.startswith((OURS, "<frozen ")):
        return True
    return frame.filename.startswith(STANDARD_LIBRARY) and _package(frame) is None


def _package(frame: FrameSummary) -> str | None:
    """The installed package that the frame belongs to."""
    for folder in ("site-packages", "dist-packages"):
        _, found, rest = frame.filename.rpartition(f"{os.sep}{folder}{os.sep}")
        if found:
            return rest.partition(os.sep)[0]
    return None
