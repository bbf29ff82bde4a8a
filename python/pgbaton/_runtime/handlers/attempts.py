"""Gives a task's max_attempts to its jobs that were enqueued without one, such as by name.

The server stores it with the job before the handler starts, and then decides as for any job.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from pgbaton._runtime.jobs.run import Run
from pgbaton.models import ClaimedJob

SPARE_ATTEMPTS = 2
"""A job with fewer after this one must not be claimed ahead; see `_prefetchable_jobs`."""


def note_task_attempts(runs: Iterable[Run], of_tasks: Mapping[tuple[str, str], int]) -> list[Run]:
    """Returns those whose limit is not their task's. Only the server knows if it is their own."""
    differing = []
    for run in runs:
        job = run.job
        if (most := of_tasks.get((job.queue, job.job_type))) is not None:
            run.task_attempts = most
            if most != job.max_attempts:
                differing.append(run)
    return differing


def by_task_attempts(runs: Iterable[Run]) -> dict[int, list[Run]]:
    """The runs for each call of adopt_max_attempts."""
    calls: dict[int, list[Run]] = {}
    for run in runs:
        assert run.task_attempts is not None
        calls.setdefault(run.task_attempts, []).append(run)
    return calls


def note_adopted(runs: Sequence[Run], limits: Sequence[int]) -> None:
    """Takes the answer of adopt_max_attempts."""
    for run, most in zip(runs, limits, strict=True):
        if not most:
            run.lose()
        else:
            object.__setattr__(run.job, "max_attempts", most)


def may_wait(job: ClaimedJob, max_attempts: int | None) -> bool:
    """Whether this limit leaves a job enough attempts to wait for a slot."""
    return max_attempts is None or max_attempts >= job.attempt + SPARE_ATTEMPTS
