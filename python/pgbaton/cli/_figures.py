"""`pgbaton job types` and `pgbaton worker stats`: figures now and in an earlier period."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import UTC, datetime, timedelta
from enum import StrEnum
from typing import Annotated

import typer
from rich.cells import cell_len

from pgbaton._util.text import printable, suggested
from pgbaton.cli._comparison import Compared, side_by_side, stacked
from pgbaton.cli._errors import say
from pgbaton.cli._io import AsJson, Dsn, client_of, is_for_people, out, print_json
from pgbaton.cli._text import duration, seconds
lazy from pgbaton.models import JobTypeStats, WorkerStats

type Row = JobTypeStats | WorkerStats
MAX_ROWS = 10_000
FIGURES = {
    "running": "running",
    "done": "completed",
    "failed": "failed_attempts",
    "lost": "lost_leases",
    "wait": "mean_wait_seconds",
    "run": "mean_run_seconds",
}
"""The field under each heading."""


class Order(StrEnum):
    BUSIEST = "busiest"
    FAILED = "failed"
    LOST = "lost"
    WAIT = "wait"
    RUN = "run"
    SLOWER = "slower"
    FEWER = "fewer"


OfQueue = Annotated[str | None, typer.Option(help="This queue only.")]
Period = Annotated[str, typer.Option(help="Length of both periods: an interval.")]
EarlierBy = Annotated[
    str | None,
    typer.Option(
        help="How long ago the earlier period ended, for example '1 day'. Default: one period."
    ),
]
Sort = Annotated[
    Order,
    typer.Option(
        help="What comes first. slower: the steepest rise in run time; fewer: the steepest fall"
        " in completions."
    ),
]
Limit = Annotated[int, typer.Option(min=1, max=MAX_ROWS, help="Maximum number of rows.")]


def types(
    queue: OfQueue = None,
    period: Period = "1 hour",
    earlier_by: EarlierBy = None,
    sort: Sort = Order.BUSIEST,
    limit: Limit = 30,
    dsn: Dsn = "",
    as_json: AsJson = False,
) -> None:
    """Compare job types: backlog, failures, wait and run time, now and in an earlier period."""
    with client_of(dsn) as client:
        found = client.job_type_stats(queue, period, earlier_by, MAX_ROWS)
    rows = sorted(found, key=lambda row: -_rank(row, sort))[:limit]
    if as_json:
        print_json(rows)
    elif rows:
        figures = {"backlog": "backlog", **FIGURES, "enqueued": "last_enqueued_at"}
        not_due = "scheduled" if is_for_people() else "later"
        if any(row.scheduled for row in rows):
            figures = {not_due: "scheduled", **figures}
        _print(rows, {"queue": "queue", "type": "job_type"}, figures, period, earlier_by)
        later = f"{not_due}: jobs that are not yet due; " if not_due in figures else ""
        say(f"{later}enqueued: time since the last enqueue")
        _say_listing(["--queue", rows[0].queue, "--type", rows[0].job_type])
    else:
        say("no jobs in either period")
    _say_cut(len(rows), len(found), "job types")


def stats(
    queue: OfQueue = None,
    period: Period = "1 hour",
    earlier_by: EarlierBy = None,
    sort: Sort = Order.BUSIEST,
    limit: Limit = 30,
    dsn: Dsn = "",
    as_json: AsJson = False,
) -> None:
    """Compare workers: failures, lost leases and run time, now and in an earlier period.

    Workers that have stopped are included.
    """
    with client_of(dsn) as client:
        found = client.worker_stats(queue, period, earlier_by, MAX_ROWS)
    rows = sorted(found, key=lambda row: -_rank(row, sort))[:limit]
    if as_json:
        print_json(rows)
    elif rows:
        figures = {**FIGURES, "claimed": "last_claimed_at"}
        _print(rows, {"worker": "worker_id"}, figures, period, earlier_by)
        say("claimed: time since the last claim")
        _say_listing([*(["--queue", queue] if queue else []), "--worker", rows[0].worker_id])
    else:
        say("no worker ran a job in either period")
    _say_cut(len(rows), len(found), "workers")


def _rank(row: Row, order: Order) -> float:
    match order:
        case Order.BUSIEST:
            return 0  # the server's order
        case Order.SLOWER:
            before = row.earlier_mean_run_seconds
            return (row.mean_run_seconds or 0) / before if before else 0
        case Order.FEWER:
            return row.earlier_completed / (row.completed + 1)
        case _:
            return getattr(row, FIGURES[order]) or 0


def _print(
    rows: Sequence[Row],
    names: Mapping[str, str],
    figures: Mapping[str, str],
    period: str,
    earlier_by: str | None,
) -> None:
    compared = [
        Compared(
            [printable(getattr(row, field)) or "(none)" for field in names.values()],
            [_cell(row, field) for field in figures.values()],
            [_cell(row, f"earlier_{field}") for field in figures.values()],
        )
        for row in rows
    ]
    width = out(fits_columns=True).width
    lines, earlier = side_by_side(list(names), list(figures), compared), "in parentheses"
    if cell_len(lines[0]) > width:
        lines, earlier = list(stacked(list(names), list(figures), compared, width)), "earlier"
    print("\n".join(lines), flush=True)
    ended = "before that" if earlier_by is None else f"that ended {earlier_by} ago"
    say(f"the last {period}; {earlier}: the {period} {ended}")
    if any(row.is_sampled for row in rows):
        say("~ marks a row whose figures are estimated from a sample")
    say("failed: failed attempts; lost: lost leases; wait and run: means")


def _cell(row: Row, field: str) -> str:
    if not hasattr(row, field):
        return ""
    value = getattr(row, field)
    if value is None:
        return "-"
    if isinstance(value, datetime):
        return duration(max(datetime.now(UTC) - value, timedelta(0)))
    return seconds(value) if field.endswith("_seconds") else f"{'~' * row.is_sampled}{value:,}"


def _say_listing(options: list[str]) -> None:
    say(f"jobs of the first row: {suggested('job list', options=options)}")


def _say_cut(shown: int, found: int, what: str) -> None:
    if shown < found:
        say(f"{shown:,} of {found:,} {what} are shown: pass a larger --limit, or --sort")
    if found >= MAX_ROWS:
        say(f"only the {MAX_ROWS:,} busiest {what} were read: pass --queue or a shorter --period")
