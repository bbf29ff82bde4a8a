"""Arguments and rows of report_and_claim."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from functools import cached_property, lru_cache
from typing import Any

from pgbaton._serde.arguments import (
    Json,
    check_boolean,
    checked_iterable,
    instant,
    integer,
    interval,
    json_value,
    result_value,
    text,
    wrong_type,
)
from pgbaton.errors import class_of
lazy from pgbaton.models import ClaimedJob, Exchange, JobReport, ReportedJob, _reader

MAX_CLAIM = 100_000
"""The largest claim that the server accepts."""

type Subscription = tuple[str | None, str | None]
"""A queue and a job type; None matches all."""


class NarrowedSubscription(tuple[str, str | None]):
    """A subscription with further options of report_and_claim, as JSON values."""

    options: dict[str, Any]


class FixedSubscriptions(tuple[Subscription, ...]):
    """Subscriptions that many calls pass, and that are encoded once."""

    @cached_property
    def json(self) -> str | None:
        return subscription_list(list(self))


class ExchangeRow:
    """The columns of report_and_claim, for drivers that return rows as JSON."""

    kind: str
    verdict: str
    state: str
    wait: timedelta
    error: str
    id: int
    queue: str
    job_type: str
    job_tags: list[str]
    priority: int
    singleton_key: str
    attempt: int
    max_attempts: int
    payload: Any
    created_at: datetime
    run_at: datetime
    claimed_at: datetime
    lease_until: datetime
    lease_token: int
    headers: Any
    is_exclusive: bool
    is_reserved: bool


def outcome_list(
    reports: Iterable[JobReport] | None, encode: Callable[[Any, int], Json]
) -> str | None:
    """The reports as JSON text; `encode` converts the result of a job."""
    if reports is None:
        return None
    if isinstance(reports, list) and not reports:
        return "[]"
    return f"[{','.join(_outcome(report, encode) for report in checked_iterable(reports))}]"


def _outcome(report: JobReport, encode: Callable[[Any, int], Json]) -> str:
    if not isinstance(report, JobReport):
        raise wrong_type(report, "an outcome", "a JobReport")
    job_id, token = integer(report.job_id) or "null", integer(report.lease_token) or "null"
    has_progress = not (
        report.progress is None and report.current_stage is None and report.events_count is None
    )
    if report.outcome == "completed":
        # Spliced in, because a result may be JSON text already.
        result = result_value(encode(report.result, report.job_id))
        rest = "" if result is None else f',"result":{result}'
        if has_progress:
            rest += f",{str(json_value(_progress(report)))[1:-1]}"
        return f'{{"job_id":{job_id},"lease_token":{token}{rest}}}'
    check_boolean(report.retryable)
    fields = {
        "job_id": integer(report.job_id),
        "lease_token": integer(report.lease_token),
        "outcome": text(report.outcome) or "",
        "error_message": text(report.error_message),
        "error_stack": text(report.error_stack),
        "retryable": report.retryable,
        "run_in": interval(report.run_in),
    }
    check_boolean(report.rest_started)
    if report.rest_started:
        fields["rest_started"] = True
    check_boolean(report.isolate)
    if report.retry_group is not None:
        fields |= {"retry_group": integer(report.retry_group), "isolate": report.isolate}
    if report.pause is not None:
        fields["pause"] = text(report.pause)
    if report.min_run_in is not None:
        fields["min_run_in"] = interval(report.min_run_in)
    for name in ("expire_early", "announces_expiry"):
        check_boolean(getattr(report, name))
        if getattr(report, name):
            fields[name] = True
    if has_progress:
        fields |= _progress(report)
    return str(json_value(fields))


def _progress(report: JobReport) -> dict[str, Any]:
    return {
        "progress": integer(report.progress),
        "current_stage": text(report.current_stage),
        "events_count": integer(report.events_count),
        "claimed_at": instant(report.claimed_at),
    }


def subscription_list(subscriptions: Iterable[Subscription] | None) -> str | None:
    """The pairs as JSON text."""
    if subscriptions is None:
        return None
    if isinstance(subscriptions, FixedSubscriptions):
        return subscriptions.json
    entries = []
    for pair in checked_iterable(subscriptions):
        if not isinstance(pair, tuple | list) or len(pair) != 2:
            raise wrong_type(pair, "a subscription", "a pair (queue, job type or None)")
        options = pair.options if isinstance(pair, NarrowedSubscription) else {}
        entries.append({"queue": text(pair[0]), "job_type": text(pair[1]), **options})
    return json_value(entries)


def exchange(columns: Sequence[str], rows: Sequence[tuple[Any, ...]]) -> Exchange:
    """Sorts the rows of report_and_claim by their kind."""
    at, read_job, read_report = _layout(tuple(columns))
    kind, is_reserved, is_exclusive = at["kind"], at["is_reserved"], at["is_exclusive"]
    key_batches: list[list[ClaimedJob]] = []
    reported, jobs, exclusive, wait = [], [], [], None
    errors, refused, full_leases, reason, is_registered = {}, {}, {}, None, False
    for row in rows:
        match row[kind]:
            case "claimed":
                jobs.append(job := read_job(row))
                if row[is_reserved]:
                    key_batches[-1].append(job)
                else:
                    key_batches.append([job])
                if row[is_exclusive]:
                    exclusive.append(job.id)
            case "reported":
                report, headers = read_report(row), row[at["headers"]]
                reported.append(report if headers is None else _with_deadline(report, headers))
            case "next":
                if wait := row[at["wait"]]:
                    headers = _values(row[at["headers"]])
                    reason, is_registered = headers["wait_reason"], "registered" in headers
            case "refused":
                refused[row[at["id"]], row[at["lease_token"]]] = read_report(row)
            case "lease":
                full_leases[row[at["queue"]]] = row[at["wait"]]
            case "skipped":
                errors[row[at["queue"]]] = class_of(row[at["verdict"]])(row[at["error"]])
    return Exchange(
        reported,
        jobs,
        key_batches,
        frozenset(exclusive),
        wait,
        errors,
        refused,
        full_leases,
        reason,
        is_registered,
    )


def _with_deadline(report: ReportedJob, headers: dict[str, str] | str) -> ReportedJob:
    deadline = _values(headers).get("missed_deadline")
    return replace(report, missed_deadline=datetime.fromisoformat(deadline)) if deadline else report


def _values(headers: dict[str, str] | str) -> dict[str, str]:
    """The gateway's client leaves JSON as text."""
    return dict(json.loads(headers)) if isinstance(headers, str) else headers


@lru_cache
def _layout(
    columns: tuple[str, ...],
) -> tuple[dict[str, int], Callable[..., ClaimedJob], Callable[..., ReportedJob]]:
    """The index of each column, and the readers of a claimed and of a reported row."""
    return (
        {name: index for index, name in enumerate(columns)},
        _reader(ClaimedJob, tuple("tags" if name == "job_tags" else name for name in columns)),
        _reader(ReportedJob, tuple("job_id" if name == "id" else name for name in columns)),
    )
