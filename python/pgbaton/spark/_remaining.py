"""Reads the rows of queue_progress and spark_progress."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from pgbaton._util.text import printable, quoted
from pgbaton.models import JobProgress, JobStatus

UNFINISHED = ("running", "ready", "backing_off", "waiting")
"""The statuses of jobs that need only workers and a little time."""
CAUSES = {
    "failed job": "a failed job holds their key, such as job {job} of key {key}{error}",
    "dependency": "they wait for jobs that will not complete; see why_not_running({job})",
    "paused dependency": "they wait for jobs that are paused; see why_not_running({job})",
    "paused queue": "the queue is paused",
    "paused key": "their key is paused, such as {key}",
}


def count(rows: Iterable[JobProgress], *statuses: str) -> int:
    """How many jobs have one of these statuses."""
    return sum(row.jobs for row in rows if row.status in statuses)


def expired_text(jobs: int) -> str:
    return f"{jobs:,} job{'s' * (jobs != 1)} expired: see `pgbaton job list --state expired`"


def duration_text(seconds: float) -> str:
    """Such as 45 s, 12 min or 2.5 h."""
    if seconds < 100:
        return f"{seconds:.0f} s"
    return f"{seconds / 60:.0f} min" if seconds < 6000 else f"{seconds / 3600:,.1f} h"


def excerpt(error: str) -> str:
    """The start of an error, on one line and safe for a terminal."""
    return printable(error[:200] + ("…" if len(error) > 200 else ""))


def blocked_by(
    rows: Iterable[JobProgress], statuses: Mapping[int, JobStatus] | None = None
) -> list[str]:
    """A sentence for each queue and cause of blocked jobs; the statuses add the errors."""
    errors = {
        job.job_id: f", which failed with {excerpt(job.last_error)}"
        for job in (statuses or {}).values()
        if job.last_error
    }
    return [
        f"{row.jobs:,} blocked in queue {quoted(row.queue)}: "
        + CAUSES.get(row.cause, "{cause}").format(
            job=row.job_id,
            key=quoted(row.singleton_key),
            cause=row.cause,
            error=errors.get(row.job_id, ""),
        )
        for row in rows
        if row.cause is not None
    ]
