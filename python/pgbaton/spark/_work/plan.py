"""What the driver of `process` and its tasks tell each other."""

from __future__ import annotations

from dataclasses import dataclass, field

from pgbaton.client import Client
from pgbaton.spark._work.shipping import Pickled

PAUSE_PER_SECOND_OF_CHECK = 20
LONGEST_PAUSE = 5.0


@dataclass(frozen=True)
class Plan:
    """What one call asks of its tasks."""

    spec: Pickled
    driver_id: str
    queues: tuple[str, ...]
    job_types: tuple[str, ...] | None
    tags: tuple[str, ...]
    separate_queues: tuple[str, ...]
    """Those of queue_capacity."""
    stop_seconds: float
    """How long a worker may need to stop."""
    is_first: bool = True
    """The first task starts a worker even if no job is due, so that a wrong set-up shows early."""

    def task_id(self, number: int) -> str:
        """A task registers under this name before it starts a worker."""
        return f"{self.driver_id}-t{number}"

    def worker_ids(self, worker_id: str) -> list[str]:
        """The names under which a worker claims."""
        return [worker_id, *(f"{worker_id} {queue}" for queue in self.separate_queues)]

    def is_work_due(self, client: Client, caller_id: str) -> bool:
        """Whether a job can be claimed now. Like a claim, it releases due jobs and lost leases."""
        return not client.wait_for_jobs(caller_id, self.queues, self.job_types, self.tags).wait


@dataclass
class Report:
    """The result of a task. Errors are returned, since Spark's retry would hide them."""

    completed: int = 0
    has_worked: bool = False
    """Whether a worker ran and ended without an error."""
    error: str | None = None
    """Why a worker could not run; another one may."""
    fatal_error: str | None = None
    crashes: list[str] = field(default_factory=list)


def pause_after(seconds: float, least: float) -> float:
    """The more a check costs, the rarer it is."""
    return max(least, min(seconds * PAUSE_PER_SECOND_OF_CHECK, LONGEST_PAUSE), seconds)
