"""Periodic tasks: schedules that are declared in code and run by workers."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, field
from datetime import datetime, timedelta
from typing import Any
from zoneinfo import ZoneInfo

import psycopg

from pgbaton._runtime.jobs.run import current_job
from pgbaton._serde.arguments import (
    argument,
    check_duration,
    interval,
    required_text,
    text,
    wrong_type,
)
from pgbaton._util.text import quoted
from pgbaton.client import AsyncClient
from pgbaton.errors import UnknownQueue
from pgbaton.models import ClaimedJob, JobInfo

__all__ = ["Schedule", "scheduled_at"]

_HEADER = "pgbaton-scheduled-at"
_JOB_FIELDS = frozenset({
    "payload", "priority", "singleton_key", "job_type", "tags", "max_attempts", "retry_delay",
    "retry_backoff", "backoff_schedule", "keys_if_undelivered", "headers", "expires_in",
})  # fmt: skip
_QUEUE_POLL = 5.0


@dataclass(frozen=True)
class Schedule:
    """When a periodic task runs, and with which arguments.

    Args:
        when (str | timedelta): a cron expression, a shorthand such as `@daily`, or an interval of
            at least a second.
        time_zone (str | ZoneInfo): of the cron expression; default UTC, or TIME_ZONE for a
            Django task.
        arguments (Mapping[str, Any]): of the task, by name; default none.
        missed_runs (str): for times at which no worker ran: coalesce (one job), skip (none) or
            all (one each); default coalesce.
        name (str): unique in the database; default `QUEUE/TASK`.
    """

    when: str | timedelta
    _: KW_ONLY
    time_zone: str | ZoneInfo | None = None
    arguments: Mapping[str, Any] = field(default_factory=dict)
    missed_runs: str = "coalesce"
    name: str | None = None

    def __post_init__(self) -> None:
        if self.when is None or isinstance(self.when, str):
            required_text(self.when)
        else:
            check_duration(self.when, "a cron expression")
        if isinstance(self.time_zone, ZoneInfo):
            if self.time_zone.key is None:
                raise ValueError("time_zone was read from a file: pass the name of a zone")
            object.__setattr__(self, "time_zone", self.time_zone.key)
        else:
            text(self.time_zone)
        required_text(self.missed_runs)
        text(self.name)
        if not isinstance(self.arguments, Mapping):
            raise wrong_type(self.arguments, "an object", "a dict of arguments")


type Schedules = str | timedelta | Schedule | Sequence[Schedule] | None


def scheduled_at(job: ClaimedJob | JobInfo | None = None) -> datetime | None:
    """The scheduled time of a job, however late or often it runs.

    Args:
        job (ClaimedJob | JobInfo): default the job that is running.

    Returns:
        datetime: in UTC; None if no schedule enqueued the job.

    Raises:
        LookupError: no job is given, and none is running.
    """
    instant = ((job or current_job()).headers or {}).get(_HEADER)
    return None if instant is None else datetime.fromisoformat(instant)


def schedules_of(given: Schedules) -> tuple[Schedule, ...]:
    """Normalizes the option `schedule` of a task."""
    if given is None:
        return ()
    with argument("schedule"):
        parts: Sequence[Any] = given if isinstance(given, list | tuple) else [given]
        return tuple(part if isinstance(part, Schedule) else Schedule(part) for part in parts)


@dataclass(frozen=True)
class Declaration:
    """A worker's timer for one schedule. The server decides what is due and when to ask again."""

    name: str
    queue: str
    schedule: Schedule
    job: Mapping[str, Any]
    default_zone: str | None = None

    def arguments(self) -> dict[str, Any]:
        """Those of declare_schedule."""
        when = self.schedule.when
        cron = when if isinstance(when, str) else f"@every {interval(when)}".replace(".000000", "")
        is_default_zone = self.schedule.time_zone is None and self.default_zone is not None
        return {
            "name": self.name,
            "queue": self.queue,
            "cron": cron,
            "time_zone": self.default_zone if is_default_zone else self.schedule.time_zone,
            "is_default_zone": is_default_zone,
            "missed_runs": self.schedule.missed_runs,
            "job_types": (),  # enqueue only this worker's own job
            **self.job,
        }

    async def __call__(self, client: AsyncClient) -> float:
        try:
            wait = await client.declare_schedule(**self.arguments())
        except UnknownQueue:  # the worker reports it, and waits for the queue
            return _QUEUE_POLL
        except psycopg.Error as error:
            error.add_note(f"while declaring the schedule {quoted(self.name)}")
            raise
        return wait.total_seconds()


def add_timer(
    timers: list[Callable[..., Any]],
    queue: str,
    schedule: Schedule,
    job: Mapping[str, Any],
    default_zone: str | None = None,
) -> None:
    """Makes a worker declare the schedule, for jobs like `job`. `default_zone` replaces UTC."""
    name = schedule.name or f"{queue}/{job['job_type']}"
    job = {option: value for option, value in job.items() if value is not None}
    if job.get("on_duplicate") == "skip":  # what a schedule does when a queue's policy refuses
        del job["on_duplicate"]
    if unsupported := sorted(job.keys() - _JOB_FIELDS):
        raise TypeError(
            f"the schedule {quoted(name)} cannot use {', '.join(unsupported)}:"
            " pass that to using() where you enqueue the task"
        )
    if any(isinstance(timer, Declaration) and timer.name == name for timer in timers):
        raise ValueError(f"two schedules are named {quoted(name)}: pass Schedule(..., name=...)")
    timers.append(Declaration(name, queue, schedule, job, default_zone))
