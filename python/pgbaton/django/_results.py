"""The attempts of a job as fields of Django's TaskResult."""

from __future__ import annotations

import builtins
import re
import traceback
from collections.abc import Sequence
from datetime import datetime
from typing import Any

from django.conf import settings
from django.tasks.base import TaskError
from django.utils import timezone

from pgbaton._runtime.outcomes import CAUSED_BY, UNSTORED
from pgbaton.models import JobAttempt, JobInfo, JobState


def history_of(attempts: Sequence[JobAttempt]) -> dict[str, Any]:
    """`attempts` are ordered oldest first."""
    starts = [attempt.claimed_at for attempt in attempts if attempt.claimed_at]
    return {
        "started_at": local(starts[0]) if starts else None,
        "last_attempted_at": local(starts[-1]) if starts else None,
        "worker_ids": [attempt.worker_id or "" for attempt in attempts],
        "errors": [
            stored_error(attempt.error_message, attempt.error_stack)
            for attempt in attempts
            if attempt.error_message is not None
        ],
    }


def ending_error(job: JobInfo, has_errors: bool) -> TaskError | None:
    """Why a FAILED task has ended, unless the error of its last attempt says so."""
    if job.state is JobState.FAILED:
        if has_errors:
            return None
        why = f"failed: {job.error_message or 'no attempt stored an error'}"
    elif job.resolution == "expired":
        return stored_error("TimeoutError: the task expired before it could run")
    elif job.resolution == "replaced" and isinstance(job.result, dict):
        why = f"was replaced by task {job.result.get('replaced_by')}"
    else:
        why = f"was {job.resolution or 'cancelled'}"
    path = "pgbaton.JobNotCompleted"
    return TaskError(exception_class_path=path, traceback=f"{path}: the task {why}")


def raised_error(error: BaseException, stack: str | None = None) -> TaskError:
    return TaskError(
        exception_class_path=f"{type(error).__module__}.{type(error).__qualname__}",
        traceback=stack or "".join(traceback.format_exception(error)),
    )


def stored_error(message: str, stack: str | None = None) -> TaskError:
    return TaskError(exception_class_path=_class_path(message, stack), traceback=stack or message)


def _class_path(message: str, stack: str | None) -> str:
    """Messages are like `ValueError: no funds (shop.py:12 in charge)`; Fail's has no class."""
    own = message.removeprefix(f"{UNSTORED}: ").partition(CAUSED_BY)[0]
    texts = f"{re.escape(message)}|{re.escape(own)}"
    found = re.search(rf"^[\w.<>]+(?=: (?:{texts})\n?\Z)", stack or "", re.M)
    first_line = re.escape(own.partition("\n")[0])  # a group's members have a margin
    found = found or re.search(rf"(?<=  \| )[\w.<>]+(?=: {first_line}$)", stack or "", re.M)
    found = found or re.match(r"[A-Za-z_][\w.<>]*(?=:|$| \()", own)
    name = found[0] if found else "Exception"
    if "." in name:
        return name
    kind = getattr(builtins, name, None)
    is_builtin = isinstance(kind, type) and issubclass(kind, BaseException)
    return f"builtins.{name if is_builtin else 'Exception'}"


def local(instant: datetime | None) -> datetime | None:
    """Converts a datetime to aware or naive, according to USE_TZ."""
    if instant is None or settings.USE_TZ:
        return instant
    return timezone.make_naive(instant)
