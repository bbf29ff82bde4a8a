"""Finds the user's daemon threads that an exit would cut off, such as a sender with a backlog."""

from __future__ import annotations

import sys
import threading
import time
from concurrent.futures import process as process_pools
from concurrent.futures import thread as thread_pools
from queue import Queue
from types import FrameType


def working_daemons(seconds: float = 0.0) -> list[str]:
    """The names of those that may still have work after waiting up to this long for them."""
    deadline = time.monotonic() + seconds
    while (names := _working()) and time.monotonic() < deadline:
        time.sleep(0.02)
    return names


def _working() -> list[str]:
    """An exit waits for pools, whose threads are daemons if a handler's thread started them."""
    frames = sys._current_frames()
    return sorted(
        thread.name
        for thread in threading.enumerate()
        if thread.daemon
        and thread not in thread_pools._threads_queues
        and thread not in process_pools._threads_wakeups
        and not thread.name.startswith(("pgbaton", "Dummy-", "QueueFeederThread"))
        and not _awaits_input(frames.get(thread.ident or 0))
    )


def _awaits_input(frame: FrameType | None) -> bool:
    """Whether it is still blocked in Queue.get. One with a timeout may be collecting a batch."""
    if frame is None or frame.f_back is None or frame.f_back.f_code is not Queue.get.__code__:
        return False
    if frame.f_code is not threading.Condition.wait.__code__:
        return False
    own = frame.f_locals
    return own.get("timeout", 0) is None and own.get("waiter") in own["self"]._waiters.copy()
