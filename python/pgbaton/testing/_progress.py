"""The stored progress of the jobs that a test runs."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from concurrent.futures import Future

from pgbaton._runtime.jobs.link import Link, answered
from pgbaton.models import ClaimedJob, Progress
from pgbaton.testing._target import Target


class StoredProgress(Link):
    """Reads ahead, since a handler's thread may be unable to use the test's connection."""

    def __init__(self, target: Target, stop_when: Callable[[], bool] | None = None) -> None:
        self._target = target
        self._found: dict[int, Progress] = {}
        self._stop_when = stop_when

    @property
    def is_stopping(self) -> bool:
        return self._stop_when is not None and bool(self._stop_when())

    async def load(self, jobs: Iterable[ClaimedJob]) -> None:
        for job in jobs:
            self._found[job.id] = await self._target.call("last_progress", job.id, job.lease_token)

    def read_progress(self, job: ClaimedJob) -> Future[Progress]:
        return answered(self._found[job.id])
