"""When a worker stops: on request, at the end of a burst, or at max_jobs or max_memory."""

from __future__ import annotations

import asyncio
import logging
import time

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
        """Set at max_jobs, above max_memory and after `retire`. Nothing is claimed then."""
        self.within_bounds = asyncio.Event()
        """The opposite of `at_bound`."""
        self.within_bounds.set()
        self.is_over_memory = False
        self.is_stop_requested = False
        """Set from any thread, since handlers start waiting jobs without the control thread."""
        self.refused_queues: set[str] = set()
        """Queues whose first claim failed with a configuration error."""
        self._settings = settings
        self._log = EventLog(settings.worker_id)
        self._stop_began: float | None = None
        self._is_retired = False
        self._has_claimed = False
        self._jobs_left = settings.max_jobs
        self._fetchers: set[asyncio.Event] = set()
        self._drained: set[asyncio.Event] = set()
        self._memory_timer: asyncio.TimerHandle | None = None
        self._is_peak_logged = False
        self._log_peaks_from = 0.0

    def grace_period(self, margin: float = 0.0) -> float:
        """Seconds that the application's code gets to finish.

        All steps after a request share one shutdown_timeout and the margin, since the process
        manager's clock runs from that request.
        """
        if self.stopping_now.is_set():
            return timing.GRACE
        seconds = self._settings.shutdown_timeout.total_seconds()
        return max(timing.GRACE, min(seconds, self.seconds_left(margin)))

    def seconds_left(self, margin: float) -> float:
        """Until shutdown_timeout and the margin have passed since the request, or else from now."""
        used = 0.0 if self._stop_began is None else time.monotonic() - self._stop_began
        return self._settings.shutdown_timeout.total_seconds() + margin - used

    @property
    def may_claim(self) -> bool:
        return self.allowance(1) > 0

    @property
    def may_start_ahead(self) -> bool:
        return not (self.is_stop_requested or self.is_over_memory)

    def add_fetcher(self) -> asyncio.Event:
        self._fetchers.add(wake := asyncio.Event())
        return wake

    def request_stop(self, now: bool) -> None:
        """The second request does not wait for handlers."""
        if now or self._stop_began is not None:
            self.stopping_now.set()
        if self._stop_began is None:
            self._stop_began = time.monotonic()
        self.stop()

    def stop(self) -> None:
        self.is_stop_requested = True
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
            if self._jobs_left <= 0 < self._jobs_left + jobs:
                self._log_exit(f"has claimed {self._settings.max_jobs} jobs")
                self._update_bound()

    def note_unstarted(self, jobs: int) -> None:
        """Jobs that go back do not count towards max_jobs."""
        if self._jobs_left is not None:
            self._jobs_left += jobs
            self._update_bound()

    def check_memory(self) -> None:
        """Only after the first claim, so that a limit that is too low cannot stop all work."""
        bound = self._settings.max_memory
        if bound is None or not self._has_claimed:
            return
        used = resident_memory()  # 0 if it cannot be read, which says nothing
        if used and (used > bound) != self.is_over_memory and not self.stopping.is_set():
            self.is_over_memory = used > bound
            self._update_bound()
            self._log_memory(used)
        if self.is_over_memory and self._memory_timer is None:
            loop = asyncio.get_running_loop()
            self._memory_timer = loop.call_later(timing.MEMORY_POLL, self._check_memory_again)

    def warn_of_low_memory_limit(self) -> None:
        bound = self._settings.max_memory
        if bound is not None and (used := resident_memory()) > bound:
            message = (
                f"uses {used} bytes of memory at its start, more than its max_memory of {bound},"
                " so it will restart after each claim. Raise max_memory"
            )
            self._log.worker(logging.WARNING, "low limit", message)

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
            if self.is_over_memory and not self._is_peak_logged:
                self._log_peak(resident_memory())
            self.stop()
        await fetcher.wait()
        self._drained.discard(fetcher)

    def retire(self, reason: str) -> None:
        """Ends the run once its jobs have finished. Nothing takes that back."""
        if not self._is_retired:
            self._is_retired = True
            self._log_exit(reason)
            self._update_bound()

    def _update_bound(self) -> None:
        """Once the worker is stopping, `at_bound` keeps saying whether a restart is due."""
        is_used_up = self._jobs_left is not None and self._jobs_left <= 0
        is_at_bound = self._is_retired or is_used_up or self.is_over_memory
        if is_at_bound == self.at_bound.is_set() or self.stopping.is_set():
            return
        if is_at_bound:
            self.at_bound.set()
            self.within_bounds.clear()
        else:
            self.at_bound.clear()
            self.within_bounds.set()
            self._drained.clear()  # each must claim again before it counts as drained
        self._wake_all()

    def _check_memory_again(self) -> None:
        self._memory_timer = None
        self.check_memory()

    def _log_memory(self, used: int) -> None:
        """Logs the start and end of a peak, unless it follows soon after one that was logged."""
        if self.is_over_memory:
            if time.monotonic() >= self._log_peaks_from:
                self._log_peak(used)
        elif self._is_peak_logged:
            self._is_peak_logged = False
            if not self.at_bound.is_set():
                message = f"is back at {used} bytes of memory: claiming again"
                self._log.worker(logging.INFO, "resumed", message)

    def _log_peak(self, used: int) -> None:
        self._is_peak_logged = True
        self._log_peaks_from = time.monotonic() + timing.MEMORY_LOG_INTERVAL
        self._log_exit(f"uses {used} bytes of memory", ", unless it gets back under max_memory")

    def _log_exit(self, reason: str, condition: str = "") -> None:
        message = f"{reason}: exiting after its running jobs finish{condition}"
        self._log.worker(logging.INFO, "restart", message)

    def _wake_all(self) -> None:
        for fetcher in self._fetchers:
            fetcher.set()
