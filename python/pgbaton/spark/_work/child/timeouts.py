"""Reports handlers that ignore their timeout, which leaves no error in the database."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from pgbaton._runtime.jobs.run import Run, RunningJob
from pgbaton._runtime.jobs.slots import Slot
from pgbaton.spark._work.shared.notices import Notice


class Timeouts:
    """Tells of the first such handler of a worker, and of each attempt that is lost to one."""

    def __init__(self, tell: Callable[[Notice], None]) -> None:
        self._tell = tell
        self._has_warned = False
        self._hung: list[Slot] = []
        self._lost: set[Slot] = set()

    def around(self, job: RunningJob) -> Iterator[None]:
        """A hook, for handlers that return before they count as hung."""
        yield
        if job._run.cancel_reason == "timeout" and not job._run.has_seen_cancel:
            self._warn(job._run)

    def look_at(self, hung: list[Slot]) -> None:
        """In the control thread."""
        self._hung = [slot for slot in hung if slot.is_overdue]
        for slot in self._hung:
            self._warn(slot.runs[0])
            if slot.is_expired:
                self._lose(slot)

    def note_end(self) -> None:
        """Handlers that still run end with the process."""
        for slot in self._hung:
            self._lose(slot)

    def _lose(self, slot: Slot) -> None:
        run = next(iter(slot.runs.copy()), None)
        # The server itself records the loss of a last attempt.
        if run and slot not in self._lost and run.job.attempt != run.job.max_attempts:
            self._lost.add(slot)
            self._tell(Notice("lost attempt", _message(run), run.job.queue, run.job.id))

    def _warn(self, run: Run) -> None:
        if not self._has_warned:
            self._has_warned = True
            self._tell(Notice("timeout", _message(run), run.job.queue, run.job.id))


def _message(run: Run) -> str:
    return f"the handler exceeded its timeout of {run.handler.timeout}"
