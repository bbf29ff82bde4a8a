"""Tells a job that makes its list fail from a receiver that is down.

When a list fails again, the handler is called once more with one of its jobs: the trial. If that
succeeds, the receiver works and the list holds a culprit, so the server divides the others into
cohorts. If it fails too, the list stays whole. The server remembers the cohorts, so it does not
matter which worker gets the next attempt. Under a rate limit no job may start twice, so the job of
the trial is left out of the list's call.
"""

from __future__ import annotations

from collections.abc import Sequence
from copy import deepcopy
from dataclasses import replace
from math import ceil

from pgbaton._runtime.jobs.run import FIELDS, Run, RunningJob
from pgbaton._runtime.outcomes import Failed, Outcome

MAX_FOLLOWERS = 100_000
"""How many jobs `Followers` remembers."""
GOLDEN_RATIO = 0.618
"""Its multiples spread the trials of successive attempts evenly over a list."""


def may_share_retry(run: Run) -> bool:
    """Whether it is a retry of a batch handler's job that can be in a list with others."""
    return run.job.attempt > 1 and not run.is_last_attempt and (run.handler.max_size or 1) > 1


def trial_for(runs: Sequence[Run]) -> Run | None:
    """A second run for one job of a retried list. Made first, since the call may change jobs."""
    if len(runs) < 2 or not may_share_retry(runs[0]):
        return None
    run = runs[int(runs[0].job.attempt * GOLDEN_RATIO % 1 * len(runs))]
    try:
        job = RunningJob(*deepcopy(FIELDS(run.job)))
    except RecursionError:  # a deeply nested payload; the next attempt tries another job
        return None
    return replace(run, job=job, pauses=None, retry_group=runs[0].job.id)


def is_unexplained(outcome: Outcome) -> bool:
    """Whether it is a failure that one job of a list may have caused."""
    return isinstance(outcome, Failed) and not (outcome.is_requested or outcome.is_permanent)


def group_of(run: Run) -> object:
    """Equal for jobs that may share a list. Retries stay apart from other attempts."""
    return id(run.handler), run.job.attempt, run.cohort, list_size(run)


def list_size(run: Run) -> int:
    """The most jobs in a list with this one.

    A last retry runs alone, so a job that makes its list raise cannot make the others fail
    permanently. A cohort is at most a tenth of a list.
    """
    size = run.handler.max_size or 1
    if not may_share_retry(run):
        return size if run.job.attempt == 1 else 1
    return size if run.cohort is None else ceil(size / 10)


class Followers:
    """Suspects that the server cannot know: the later jobs of a key in a list that failed.

    They share a list again only after the job in front of them has succeeded. If that list fails
    too, the culprit may be among them, so they are not listed together a third time.
    """

    def __init__(self) -> None:
        self._failed_lists: dict[int, int] = {}

    def note_failure(self, run: Run) -> None:
        """Counts the failed list for each job that followed this one in it."""
        if len(self._failed_lists) > MAX_FOLLOWERS:
            self._failed_lists.clear()
        while run.rest_started and run.next is not None:
            run = run.next
            self._failed_lists[run.job.id] = self._failed_lists.get(run.job.id, 0) + 1

    def may_lead(self, run: Run) -> bool:
        """Whether later jobs of its key may join it in a list."""
        return self._failed_lists.get(run.job.id, 0) < 2
