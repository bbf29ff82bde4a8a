"""When a worker stops: on request, at the end of a burst, or at max_jobs or max_memory."""

from __future__ import annotations

import asyncio
import logging

from pgbaton._runtime import timing
from pgbaton._runtime.settings import Settings
from pgbaton._runtime.shared.log import EventLog
from pgbaton._runtime.system.memory import resident_memory


class Lifecycle:
    """Shared by the fetchers of a worker, each of which is known by the event that wakes it."""

    def __init__(self, settings: Settings) -> None:
        self.stopping = asyncio.Event()
        self.stopping_now = asyncio.Event()
        self.at_bound = asyncio.Event()
        """Set while max_jobs or max_memory is reached. Nothing is claimed then."""
        self.is_over_memory = False
        self.may_start_ahead = True
        """Cleared from any thread, since handlers start waiting jobs without the control thread."""
        self.refused_queues: set[str] = set()
        """Queues whose first claim failed with a configuration error."""
        self._settings = settings
        self._is_asked = False
        self._has_claimed = False
        self._jobs_left = settings.max_jobs
        self._fetchers: set[asyncio.Event] = set()
        self._drained: set[asyncio.Event] = set()

    @property
    def grace_period(self) -> float:
        """Seconds that the application's code gets to finish."""
        seconds = self._settings.shutdown_timeout.total_seconds()
        return timing.GRACE if self.stopping_now.is_set() else max(timing.GRACE, seconds)

    @property
    def may_claim(self) -> bool:
        return self.allowance(1) > 0

    def add_fetcher(self) -> asyncio.Event:
        self._fetchers.add(wake := asyncio.Event())
        return wake

    def request_stop(self, now: bool) -> None:
        """The second request does not wait for handlers."""
        if now or self._is_asked:
            self.stopping_now.set()
        self._is_asked = True
        self.stop()

    def stop(self) -> None:
        self.may_start_ahead = False
        self.stopping.set()
        self._wake_all()

    def allowance(self, wanted: int) -> int:
        """How many of the wanted jobs may be claimed within max_jobs."""
        if self.at_bound.is_set() or self.stopping.is_set():
            return 0
        return wanted if self._jobs_left is None else min(wanted, self._jobs_left)

    def allowance_ahead(self, free: int, wanted: int) -> int:
        """The last of max_jobs is never claimed ahead, since it might be released unstarted."""
        return max(0, self.allowance(free + wanted + 1) - free - 1)

    def allowance_of_keys(self, wanted: int) -> tuple[int, int]:
        """How many keys may be claimed within max_jobs, and how many jobs of each."""
        size = self._settings.key_batch_size
        jobs = max(0, self.allowance(wanted * size))
        size = min(size, jobs) or size
        return jobs // size, size

    def note_claimed(self, jobs: int) -> None:
        self._has_claimed = True
        if self._jobs_left is not None:
            self._jobs_left -= jobs
            if self._jobs_left <= 0:
                self.retire(f"has claimed {self._settings.max_jobs} jobs")

    def note_unstarted(self, jobs: int) -> None:
        """Jobs that go back do not count towards max_jobs."""
        if self._jobs_left is not None:
            self._jobs_left += jobs
            if self.at_bound.is_set() and self._jobs_left > 0 and not self.is_over_memory:
                self.at_bound.clear()
                self._wake_all()

    def check_memory(self) -> None:
        """Only after the first claim, so that a limit that is too low cannot stop all work."""
        bound = self._settings.max_memory
        if bound is not None and self._has_claimed and (used := resident_memory()) > bound:
            self.may_start_ahead = False
            self.is_over_memory = True
            self.retire(f"uses {used} bytes of memory")

    def warn_of_low_memory_limit(self) -> None:
        bound = self._settings.max_memory
        if bound is not None and (used := resident_memory()) > bound:
            message = (
                f"uses {used} bytes of memory at its start, more than its max_memory of {bound},"
                " so it will restart after each claim. Raise max_memory"
            )
            EventLog(self._settings.worker_id).worker(logging.WARNING, "low limit", message)

    def note_reported(self, fetcher: asyncio.Event) -> None:
        """In a burst, wakes the other fetchers, since these jobs may have enqueued more."""
        if self._settings.burst:
            self._drained.clear()
            for other in self._fetchers - {fetcher}:
                other.set()

    async def drained(self, fetcher: asyncio.Event) -> None:
        """Waits until the fetcher is woken. The last one to come here stops the worker."""
        self._drained.add(fetcher)
        if self._drained == self._fetchers:
            self.stop()
        await fetcher.wait()
        self._drained.discard(fetcher)

    def retire(self, reason: str) -> None:
        if not self.at_bound.is_set():
            self.at_bound.set()
            message = f"{reason}: exiting after its running jobs finish"
            EventLog(self._settings.worker_id).worker(logging.INFO, "restart", message)
            self._wake_all()

    def _wake_all(self) -> None:
        for fetcher in self._fetchers:
            fetcher.set()
