"""Tracks the jobs and keys running in this process, so that no key runs twice at once.

The server guarantees that while leases hold. After a lease is lost, its handler may still be
running when the server gives this process the key's next job, or the same job again.
"""

from __future__ import annotations

import os
import time
from threading import Lock

from pgbaton._runtime.jobs.slots import Slot


class Registry:
    """What runs in this process; all its workers share one."""

    def __init__(self) -> None:
        self.clear()

    def clear(self) -> None:
        self._lock = Lock()
        self._slots: dict[tuple[object, ...], Slot] = {}

    @property
    def is_empty(self) -> bool:
        return not self._slots

    def enter(self, slot: Slot) -> bool:
        """Whether the slot may start. Its claim proves that an earlier claim lost its lease."""
        with self._lock:
            other = self._slots.setdefault(slot.identity, slot)
            if other is slot:
                return True
            # This claim's response came late, so it is the stale one.
            if slot.claimed_at < other.claimed_at:
                return False
            other.lose()
            other.blocks_since = other.blocks_since or time.monotonic()
            return False

    def leave(self, slot: Slot) -> None:
        if slot.identity not in self._slots:  # its handler's thread has usually left already
            return
        with self._lock:
            if self._slots.get(slot.identity) is slot:
                del self._slots[slot.identity]


REGISTRY = Registry()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=REGISTRY.clear)
