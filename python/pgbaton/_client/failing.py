"""The queues whose attempts are failing, as `doctor` and the dashboard show them."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass

from pgbaton.models import LiveStat, RetryCause


@dataclass(frozen=True)
class FailingQueue:
    queue: str
    jobs: int
    """Jobs that are being retried."""
    error: str | None
    """The latest error of the most common cause, unless the sample has no job of this queue."""


def failing_queues(stats: list[LiveStat], causes: list[RetryCause]) -> list[FailingQueue]:
    """`stats` lacks the retries that are running, and `causes` is only a sample."""
    jobs: Counter[str] = Counter()
    errors: dict[str, str] = {}
    for cause in causes:
        jobs[cause.queue] += cause.jobs
        errors.setdefault(cause.queue, cause.last_error or cause.cause)
    jobs |= Counter({live.queue: live.retrying + live.recovered for live in stats})
    return [FailingQueue(queue, count, errors.get(queue)) for queue, count in jobs.most_common()]
