"""Reports errors that waiting will not cure, for `stop_after_failures`.

Retries go to the back of the queue, so every job would be tried many times before the first one
fails permanently.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from http import HTTPStatus

from pgbaton._runtime.jobs.run import RunningJob
from pgbaton._runtime.outcomes import Failed, Outcome
from pgbaton.spark._work.shared.notices import Notice


class Mistakes:
    """Tells of no more than the driver needs. An error that a row may cause counts once a job."""

    def __init__(self, tell: Callable[[Notice], None], most: int, is_for_rows: bool) -> None:
        """With `is_for_rows`, a wrong set-up counts at each attempt, so that it stops a trial."""
        self._tell = tell
        self._most = most
        self._is_for_rows = is_for_rows
        self._told: set[tuple[int, str]] = set()
        self._lists: set[tuple[int, int]] = set()

    def note(self, job: RunningJob, outcome: Outcome) -> None:
        """A hook. The jobs of a list count as one, since one bad row fails them all."""
        if not isinstance(outcome, Failed) or len(self._told) >= self._most:
            return
        error, call = outcome.error, (job._run.retry_group or job.id, job.attempt)
        if not isinstance(error, Exception) or call in self._lists or not is_mistake(error):
            return
        self._lists.add(call)
        attempt = str(job.attempt) if self._is_for_rows and _is_wrong_setup(error) else ""
        has_rule = isinstance(error, tuple(job._run.handler.rules or ()))
        if not has_rule and (job.id, attempt) not in self._told:
            self._told.add((job.id, attempt))
            self._tell(Notice("mistake", attempt, job.queue, job.id))


def is_mistake(error: Exception) -> bool:
    """A bug or refused credentials. A missing key or a None may come from an outage's answer."""
    with suppress(Exception):  # the error's own code may raise
        if isinstance(error, AttributeError | TypeError):
            return "NoneType" not in str(error)
    return _is_wrong_setup(error)


def _is_wrong_setup(error: Exception) -> bool:
    with suppress(Exception):
        return isinstance(error, NameError | ImportError) or any(
            getattr(holder, name, None) == HTTPStatus.UNAUTHORIZED
            for holder in (error, getattr(error, "response", None))
            for name in ("status_code", "status")
        )
    return False
