"""A timer for deadlines that are set for each job and almost never reached."""

from __future__ import annotations

import asyncio
from collections.abc import Callable


class Alarm:
    """Postponing or clearing it leaves the loop's timer alone, which costs far less."""

    def __init__(self, ring: Callable[[], None]) -> None:
        self._ring = ring
        self._at: float | None = None
        self._timer: asyncio.TimerHandle | None = None

    def set(self, at: float) -> None:
        """Rings once at this time of the loop, instead of any time that was set before."""
        self._at = at
        if self._timer is not None:
            if self._timer.when() <= at:
                return
            self._timer.cancel()
        self._timer = asyncio.get_running_loop().call_at(at, self._check, at)

    def set_no_later_than(self, at: float) -> None:
        if self._at is None or at < self._at:
            self.set(at)

    def clear(self) -> None:
        self._at = None

    def _check(self, reached: float) -> None:
        at, self._at, self._timer = self._at, None, None
        if at is None:
            return
        if at > reached:
            self.set(at)
        else:
            self._ring()
