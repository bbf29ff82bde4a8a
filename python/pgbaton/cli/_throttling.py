"""Advice for jobs that another service refuses because it is overloaded."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from contextlib import suppress

from pgbaton.cli._actions import command_of
from pgbaton.client import Client
from pgbaton.errors import UnknownJob
lazy from pgbaton.models import ListedJob, WaitCause

MAX_ERRORS = 20


def is_throttled(cause: WaitCause) -> bool:
    return cause.kind == "overload"


def slow_down(client: Client, jobs: Sequence[ListedJob]) -> str | None:
    """The advice if the server finds overload in one of the commonest errors of these jobs."""
    job_with = {job.error_message: job.id for job in jobs}
    errors = Counter(job.error_message for job in jobs if job.error_message)
    for error, _ in errors.most_common(MAX_ERRORS):
        with suppress(UnknownJob):
            for cause in filter(is_throttled, client.wait_causes(job_with[error])):
                return (
                    "Errors point to a rate limit, which running all these jobs now would"
                    " exceed again. Slow the queue down with"
                    f" {command_of(cause.action, cause.arguments)}"
                )
    return None
