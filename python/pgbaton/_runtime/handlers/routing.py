"""A worker's handlers by queue and job type."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from pgbaton._client.protocol import Subscription
from pgbaton._runtime import timing
from pgbaton._runtime.jobs.run import Handler
from pgbaton.models import ClaimedJob


class Handlers:
    """The job type None takes the jobs of its queue that no other handler takes."""

    def __init__(self) -> None:
        self._handlers: dict[str, dict[str | None, Handler]] = {}
        self.max_attempts: dict[tuple[str, str], int] = {}
        """Those of tasks, by queue and job type. Any thread may add to it."""

    def add(self, queue: str, job_type: str | None, handler: Handler) -> None:
        of_queue = self._handlers.setdefault(queue, {})
        if job_type in of_queue:
            raise ValueError(f"queue {queue} already has a handler for job type {job_type!r}")
        of_queue[job_type] = handler

    def keep_only(self, queues: Iterable[str]) -> None:
        """Removes the handlers of all other queues."""
        self._handlers = {queue: self._handlers[queue] for queue in queues}

    def find(self, job: ClaimedJob) -> Handler:
        """For a job that was claimed by `subscriptions`."""
        of_queue = self._handlers[job.queue]
        return of_queue.get(job.job_type) or of_queue[None]

    @property
    def queues(self) -> list[str]:
        return sorted(self._handlers)

    def job_types(self, queue: str) -> list[str] | None:
        """None stands for all."""
        types = self._handlers[queue]
        return None if None in types else sorted(map(str, types))

    def can_wait(self, queues: Iterable[str]) -> bool:
        """Whether their jobs may be claimed ahead. Batch handlers have their lists instead, and
        the timeout of a job that waited is watched only from timing.AHEAD_HOLD after its claim."""
        return all(
            one.max_size is None
            and (one.timeout is None or one.timeout.total_seconds() > timing.AHEAD_HOLD)
            for queue in queues
            for one in self.of_queue(queue)
        )

    def of_queue(self, queue: str) -> Iterable[Handler]:
        return self._handlers[queue].values()

    def by_job_type(self, queue: str) -> Mapping[str | None, Handler]:
        return self._handlers[queue]

    def subscriptions(self, queues: Iterable[str]) -> list[Subscription]:
        return [(queue, kind) for queue in queues for kind in self.job_types(queue) or (None,)]
