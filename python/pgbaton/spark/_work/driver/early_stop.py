"""The rule of `stop_after_failures`, which bounds what a handler costs that hardly ever succeeds.

Retries go to the back of the queue, so every job would be paid for many times before the first one
fails permanently. Instead, each success makes up for some failures, and the call holds the jobs
back when there are more. From then on one task at a time, a probe, retries a sample of the failed
jobs and tries a few others. Either successes make up for the failures, or the sample runs out of
attempts, which stops the call.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import dataclass, field
from math import inf
from typing import Any

from pgbaton._serde.arguments import argument, integer, wrong_type
from pgbaton.spark._remaining import UNFINISHED, count
from pgbaton.spark._work.driver.database import Database
from pgbaton.spark._work.driver.failures import Failures
from pgbaton.spark._work.shared.usage import Usage

FIRST_FAILURES = 250
"""At full speed, to get past some bad jobs. At least five times the sample."""
LEAST_EXCESS = 1500
"""The failures beyond the share before a call with successes stops, to get past more bad jobs."""
OTHER_TASKS_FAILURES = 25
"""For each task beside the first, so that their number does not multiply the cost."""
MORE_JOBS, MOST_JOBS = 10, 100
"""Beside the sample, each probe tries so many jobs more than the last one, up to so many."""
LONGEST_STRETCH = 600.0
"""In seconds; see `_seconds_before`."""


@dataclass
class EarlyStop:
    share: float = 0.95
    sample_size: int = 50
    completed: int = 0
    """As the tasks or the database have it, whichever is more."""
    _excused: int = 0
    """The jobs that were hopeless while the share was still kept. They are just bad ones."""
    _lent: dict[int, float] = field(default_factory=dict)
    """The credit of earlier successes that each running task has got."""
    _used: Usage = field(default_factory=Usage)
    _seconds_a_call: float = inf
    _samples: dict[Database, list[int]] = field(default_factory=dict)
    _tried: set[int] = field(default_factory=set)
    _probes: int = 0
    _held_since: float | None = None
    _is_probe_due: bool = False

    @classmethod
    def of(cls, option: Any) -> EarlyStop | None:
        """From a share, the size of the sample, or None."""
        if isinstance(option, float):
            if not 0 < option < 1:
                raise ValueError(
                    f"stop_after_failures is {option}: pass a share between 0 and 1, or None"
                )
            return cls(share=option)
        check_count("stop_after_failures", option, "jobs", least=1)
        return None if option is None else cls(sample_size=option)

    @property
    def credit(self) -> float:
        """The failures that a success makes up for: 19 at a share of 0.95."""
        return round(self.share / (1 - self.share), 6)

    @property
    def hold(self) -> str | None:
        """Why ready jobs do not start, if they are held back."""
        if self._held_since is None:
            return None
        return (
            f"more than {100 * self.share:g}% of the attempts have failed. To save calls, most jobs"
            f" wait while a sample of {self.sample_size:,} is retried. The call goes on if enough"
            " of them succeed, and stops if they run out of attempts"
        )

    def allows(self, is_alone: bool) -> bool:
        return self._held_since is None or (is_alone and self._is_probe_due)

    def grant(self, task: int, is_alone: bool) -> float:
        """The failures that a new task may have. Beside others, it gets half the credit left."""
        if self._held_since is not None:
            self._is_probe_due, self._probes = False, self._probes + 1
            return self.sample_size + min(MORE_JOBS * self._probes, MOST_JOBS)
        if is_alone:
            self._lent[task] = max(0.0, -self._excess)
            if not self.completed:
                return self._first_failures
            return max(self._first_failures - self._excess, OTHER_TASKS_FAILURES)
        self._lent[task] = max(0.0, -self._excess - sum(self._lent.values())) / 2
        return OTHER_TASKS_FAILURES + self._lent[task]

    def note(self, task: int, used: Usage) -> None:
        """Takes the usage of a task that has ended."""
        self._lent.pop(task, None)
        self._used.add(used)
        self._note_completed(self._used.completed)
        if used.failures > 1:
            self._seconds_a_call = min(self._seconds_a_call, used.failing_seconds / used.failures)
        # Fewer jobs than the sample may just be bad ones, which run out of attempts by themselves.
        has_many_jobs = len(set(self._used.failed_ids)) >= self.sample_size
        if used.failures and self._excess >= self._first_failures * (1 if has_many_jobs else 4):
            self._held_since = self._held_since or time.monotonic()

    def look(self, databases: Sequence[Database], failures: Failures, is_alone: bool) -> bool:
        """Whether the call must stop. Also ends a hold, or finds that its next probe is due."""
        if self._held_since is None and not self._is_reached(failures):
            return False
        rows = [row for database in databases for row in database.progress(database.since)]
        self._note_completed(count(rows, "completed"))
        if self._is_reached(failures):
            return True
        if self._held_since and is_alone and not self._is_probe_due:
            due_at = self._held_since + self._seconds_before(count(rows, *UNFINISHED))
            self._is_probe_due = self._is_sample_due(databases) and time.monotonic() >= due_at
        return False

    def _is_reached(self, failures: Failures) -> bool:
        """By the database's counts, which include those of running and lost tasks."""
        if not self.completed:
            return failures.hopeless_jobs >= self.sample_size
        excess = failures.attempts - self.credit * self.completed
        if excess < FIRST_FAILURES:
            self._excused = failures.hopeless_jobs
        return excess >= LEAST_EXCESS and failures.hopeless_jobs - self._excused >= self.sample_size

    def _note_completed(self, jobs: int) -> None:
        """Ends the hold once the successes make up for the failures. A later one starts afresh."""
        self.completed = max(self.completed, jobs)
        if self._excess <= 0:
            self._held_since, self._probes, self._is_probe_due = None, 0, False
            self._samples, self._tried = {}, set()

    @property
    def _excess(self) -> float:
        """The failures beyond the share; negative while there are fewer."""
        return self._used.failures - self.credit * self.completed

    @property
    def _first_failures(self) -> int:
        return max(FIRST_FAILURES, 5 * self.sample_size)

    def _is_sample_due(self, databases: Sequence[Database]) -> bool:
        """Takes a new sample if nothing of the last one can run."""
        jobs = [
            job
            for database, sample in self._samples.items()
            for job in database.statuses_of(sample).values()
            if job.status != "failed" and not (job.status == "delayed" and database.is_far(job))
        ]
        if jobs:
            return not any(job.status in ("backing_off", "delayed") for job in jobs)
        if self.completed and self._tried and self._excess < LEAST_EXCESS:
            return True  # the calls that are left before the stop go to untried jobs
        # Where jobs complete, those that failed long ago may have completed since.
        failed = self._used.failed_ids[:: -1 if self.completed else 1]
        untried = [each for each in dict.fromkeys(failed) if each not in self._tried]
        chosen = untried[: self.sample_size]
        self._samples = {each: each.retry_first(chosen) for each in databases if chosen}
        self._tried.update(chosen)
        return not chosen

    def _seconds_before(self, jobs: int) -> float:
        """The earliest time of the next probe, from the start of the hold.

        In a long queue, each retry would wait for all other jobs, and so outlast a longer outage
        than its backoff does. The probes are stretched over that time.
        """
        if (retries := self._used.max_attempts - 1) < 1 or self._seconds_a_call == inf:
            return 0.0
        stretch = min(retries * jobs * self._seconds_a_call, LONGEST_STRETCH)
        return stretch * min(1.0, (self._probes + 1) / retries) ** 2


def check_count(name: str, value: int | None, unit: str, least: int) -> None:
    """Raises TypeError or ValueError for a limit that is neither None nor such a number."""
    with argument(name):
        if isinstance(value, bool):  # it reads like a switch
            raise wrong_type(value, "an integer", f"a number of {unit}, or None")
        integer(value)
    if value is not None and value < least:
        raise ValueError(f"{name} is {value}: pass at least {least}, or None")
