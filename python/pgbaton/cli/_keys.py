"""`pgbaton key`: the timeline of one key, and the keys with the most waiting jobs."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Annotated, Any

import psycopg
import typer

from pgbaton._serde.arguments import JobSearch
from pgbaton._util.text import printable
from pgbaton.cli._causes import cause_lines
from pgbaton.cli._errors import say
from pgbaton.cli._io import AsJson, Dsn, Queue, TextClient, client_of, print_json, print_rows
from pgbaton.cli._text import Count
from pgbaton.errors import UnknownJob
lazy from pgbaton.models import WaitCause

COLUMNS = ["id", "state", "resolution", "job_type", "attempt", "ended_at", "error_message"]
FINISHED = ["completed", "stopped", "unscheduled", "unknown_stopped", "given_up", "failed"]
UNFINISHED = ["waiting", "pending", "active", "retry", "unknown_retry", "cancelling"]
MAX_COUNTED = 10_000
"""From here on, the count of get_key is a lower bound."""
ESTIMATED = 1000
"""From here on, the counts of the busiest keys are estimates."""


def show(
    queue: Queue,
    key: Annotated[str, typer.Argument(help="The singleton_key.", show_default=False)],
    limit: Annotated[
        int, typer.Option(min=1, max=1000, help="Maximum number of waiting jobs.")
    ] = 20,
    history: Annotated[
        int,
        typer.Option(min=0, help="Maximum number of earlier jobs, in the order in which they ran."),
    ] = 10,
    dsn: Dsn = "",
    as_json: AsJson = False,
) -> None:
    """Show a key's finished jobs, the job that holds it, and the jobs that wait behind that one."""
    with psycopg.connect(dsn) as connection:
        # One snapshot, or jobs that finish meanwhile would be listed above earlier ones.
        connection.isolation_level = psycopg.IsolationLevel.REPEATABLE_READ
        client = TextClient(connection=connection)
        info = client.get_key(queue, key, limit)
        line = [*([] if info.holder_id is None else [info.holder_id]), *info.waiting_ids]
        others: list[int] = []
        for states in [FINISHED] if info.policy == "fifo" else [UNFINISHED, FINISHED]:
            search = JobSearch(queue=queue, singleton_key=key, holds_key=False, states=states)
            if len(others) < history:
                others += client.find_jobs(search, history - len(others)).job_ids
        jobs = client.list_jobs([*(job for job in reversed(others) if job not in line), *line])
        causes: list[WaitCause] = []
        if line and not as_json:
            # A monitor may not ask.
            with (
                suppress(psycopg.errors.InsufficientPrivilege, UnknownJob),
                connection.transaction(),
            ):
                causes = client.wait_causes(line[0])
    is_lower_bound = info.waiting_count >= MAX_COUNTED
    if as_json:
        print_json({"key": info, "jobs": jobs, "is_lower_bound": is_lower_bound})
        return
    print_rows(jobs, COLUMNS, False, "the key has no jobs")
    unheld = "locked" if info.why_locked else "free"
    holder = unheld if info.holder_id is None else f"held by job {info.holder_id}"
    paused = "" if info.paused_at is None else " and paused"
    waiting = Count(info.waiting_count, is_lower_bound)
    say(f"key {printable(key)} is {holder}{paused}; {waiting} waiting")
    if info.why_locked:
        say(info.why_locked, "yellow")
    for text in cause_lines(causes):
        say(text)


def busiest(
    queue: Queue,
    limit: Annotated[int, typer.Option(min=1, max=100, help="Maximum number of rows.")] = 10,
    dsn: Dsn = "",
    as_json: AsJson = False,
) -> None:
    """List the keys with the most waiting jobs."""
    with client_of(dsn) as client:
        rows = client.list_keys(queue, "busiest", limit)
    columns = ["singleton_key", "waiting_count", "current_job_id", "current_state"]
    print_rows(rows, columns, as_json, "no key has waiting jobs")
    if any((row.waiting_count or 0) >= ESTIMATED for row in rows):
        say(
            f"counts of {ESTIMATED:,} or more are estimates; `pgbaton stats --keys` counts all jobs"
        )


COMMANDS: list[Callable[..., Any]] = [show, busiest]
