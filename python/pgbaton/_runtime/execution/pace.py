"""How many jobs to claim beyond the free slots, so that fast handlers need not wait."""

from __future__ import annotations

import time

from pgbaton._runtime import timing
from pgbaton._runtime.settings import Settings

MIN_WINDOW = 0.6
"""Jobs for each slot that must be expected to start within the horizon. So handlers that take up
to about 30 ms get a waiting job for each slot, and slower ones get none."""
EVIDENCE = 50
"""Jobs of a backlog that must have ended before any is claimed ahead."""
MAX_SKIPPED = 64
"""Claims between two requests while the server grants none."""


class Pace:
    """Measures the jobs that end per second while handlers are running."""

    def __init__(self, settings: Settings, is_possible: bool) -> None:
        self.is_enabled = is_possible and settings.claim_ahead > 0 and settings.key_batch_size == 1
        self.is_flowing = False
        """The last claim brought jobs ahead."""
        self._most = settings.claim_ahead if self.is_enabled else 0
        self._capacity = settings.capacity
        self._batch_size = settings.batch_size
        self._jobs = self._seconds = self._since = self._resume_at = 0.0
        self._seen = self._step = self._skip = self._back_off = 0

    @property
    def window(self) -> int:
        """The most jobs to hold ahead."""
        jobs = self._jobs * timing.AHEAD_HORIZON / self._seconds if self._seconds > 0 else 0
        if jobs < MIN_WINDOW * self._capacity or self._seen < EVIDENCE:
            return 0
        return min(max(int(jobs), self._capacity), self._most)

    @property
    def is_cooling(self) -> bool:
        return time.monotonic() < self._resume_at

    def wanted(self, free: int) -> int:
        """`free` is negative while jobs are held ahead; more are claimed when half are gone."""
        window, held = self.window, max(0, -free)
        if held > window // 2 or self._skip or self.is_cooling:
            return 0
        return max(0, min(window - held, self._step, self._batch_size - max(0, free)))

    def note_claim(self, free: int, wanted: int, jobs: int) -> None:
        """Requests start small after a full claim, and double while they are granted."""
        self.is_flowing = jobs > free
        if jobs < free:  # the backlog is gone, and the next may be of another kind
            self._jobs = self._seconds = self._seen = self._step = 0
        elif jobs > free:
            self._step = 2 * max(self._capacity, jobs - free)
            self._back_off = 0
        elif free or wanted:
            self._step = 2 * self._capacity
            if wanted:
                self._skip = self._back_off
                self._back_off = min(2 * self._back_off + 1, MAX_SKIPPED)
            elif self._skip:
                self._skip -= 1

    def skip_request(self) -> None:
        """The next jobs probably may not wait, and the server would claim them twice to see it."""
        self._step = 0

    def note_busy(self) -> None:
        """A handler starts while none is running."""
        self._since = time.monotonic()

    def note_ended(self, jobs: int, at: float) -> None:
        self._seen += jobs
        self._jobs += jobs
        self._seconds += max(0.0, at - self._since)
        self._since = max(at, self._since)
        if self._seconds > timing.PACE_MEMORY:
            self._jobs *= timing.PACE_MEMORY / self._seconds
            self._seconds = timing.PACE_MEMORY

    def cool_down(self) -> None:
        self._jobs = self._seconds = self._seen = self._step = 0
        self._resume_at = time.monotonic() + timing.AHEAD_COOL_DOWN
        self.is_flowing = False
