"""The last moment of a process, when the jobs of handlers that still run can be handed back."""

from __future__ import annotations

import atexit
import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from threading import Event

from pgbaton._runtime import timing

_waiting: dict[Event, Callable[[], object]] = {}


@contextmanager
def watching(begin: Callable[[], object]) -> Iterator[None]:
    """Calls `begin` from another thread if the process ends, which then waits for the block."""
    _waiting[done := Event()] = begin
    try:
        yield
    finally:
        _waiting.pop(done, None)
        done.set()


def announce() -> None:
    """Call it just before `os._exit` or an exec. An ordinary exit does so by itself."""
    waiting = _waiting.copy()
    for begin in waiting.values():
        begin()
    for done in waiting:
        done.wait(2 * timing.GRACE)


class _AfterExitHandlers:
    """An exit handler that acts when it is freed, which `atexit` does after calling all of them.

    Handlers' threads run on while Python waits for other threads and calls exit handlers, and
    either can take any time. Next it freezes them.
    """

    is_armed = True

    def __call__(self) -> None:
        pass

    def __del__(self) -> None:
        if self.is_armed:
            announce()


def disarm() -> None:
    """For a caller that runs the exit handlers early, and calls `announce` itself."""
    _AfterExitHandlers.is_armed = False


atexit.register(_AfterExitHandlers())
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_waiting.clear)
