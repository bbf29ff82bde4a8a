"""Finds the user's threads that an exit would cut off or wait for, such as a busy sender."""

from __future__ import annotations

import sys
import threading
import time
from concurrent.futures import process as process_pools
from concurrent.futures import thread as thread_pools
from queue import Queue
from types import FrameType

DAEMON_SECONDS = 2.0
THREAD_SECONDS = 10.0
"""A thread that is no daemon expects to be waited for, so it gets longer than a daemon."""


class Threads:
    """Those of a process in which a worker is about to start."""

    def __init__(self) -> None:
        self.shutdown_seconds = DAEMON_SECONDS
        """The longest wait at the exit of the process."""
        self._earlier = set(threading.enumerate())

    def wait(self) -> list[str]:
        """Gives them a moment to finish. Returns the names of those that may still have work."""
        started = time.monotonic()
        while threads := self._working():
            is_awaited = any(not each.daemon and each not in self._earlier for each in threads)
            seconds = min(THREAD_SECONDS, self.shutdown_seconds) if is_awaited else DAEMON_SECONDS
            if time.monotonic() > started + seconds:
                break
            time.sleep(0.02)
        return sorted(thread.name for thread in threads)

    def names(self) -> list[str]:
        """Of those that may still have work."""
        return sorted(thread.name for thread in self._working())

    def cancel_long_timers(self) -> None:
        """Before an exit, which would wait for them in vain."""
        for thread in threading.enumerate():
            if isinstance(thread, threading.Timer) and self._is_long_timer(thread):
                thread.cancel()

    def _working(self) -> list[threading.Thread]:
        """An exit waits for pools, whose threads are daemons if a handler's thread started them."""
        frames = sys._current_frames()
        return [
            thread
            for thread in threading.enumerate()
            if thread is not threading.main_thread()
            and thread not in thread_pools._threads_queues
            and thread not in process_pools._threads_wakeups
            and not thread.name.startswith(("pgbaton", "Dummy-", "QueueFeederThread"))
            and not self._is_long_timer(thread)
            and not (thread.daemon and _awaits_input(frames.get(thread.ident or 0)))
        ]

    def _is_long_timer(self, thread: threading.Thread) -> bool:
        """Such as one that renews a token."""
        if thread.daemon or not isinstance(thread, threading.Timer):
            return False
        return (thread.interval or 0) > self.shutdown_seconds


def _awaits_input(frame: FrameType | None) -> bool:
    """Whether it is still blocked in Queue.get. One with a timeout may be collecting a batch."""
    if frame is None or frame.f_back is None or frame.f_back.f_code is not Queue.get.__code__:
        return False
    if frame.f_code is not threading.Condition.wait.__code__:
        return False
    own = frame.f_locals
    return own.get("timeout", 0) is None and own.get("waiter") in own["self"]._waiters.copy()
