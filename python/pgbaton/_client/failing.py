"""The queues whose attempts are failing, as `doctor` and the dashboard show them."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass

from pgbaton.models import RetryCause

MAX_EXACT = 500
"""With more retries in a queue, `retry_causes` estimates them."""


@dataclass(frozen=True)
class FailingQueue:
    queue: str
    jobs: int
    """Jobs that are being retried."""
    error: str
    """The latest error of the most common cause."""
    is_estimate: bool


def failing_queues(causes: list[RetryCause]) -> list[FailingQueue]:
    """Sums the rows of `retry_causes`, which come most frequent first, for each queue."""
    jobs: Counter[str] = Counter()
    errors: dict[str, str] = {}
    for cause in causes:
        jobs[cause.queue] += cause.jobs
        errors.setdefault(cause.queue, cause.last_error or cause.cause)
    return [
        FailingQueue(queue, count, errors[queue], count > MAX_EXACT)
        for queue, count in jobs.most_common()
    ]
