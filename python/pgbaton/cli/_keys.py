"""key: the timeline of one key, and the keys with the most waiting jobs."""

from __future__ import annotations

from collections.abc import Callable
from typing import Annotated, Any

import typer

from pgbaton._arguments import JobSearch
from pgbaton._text import printable
from pgbaton.cli._errors import say
from pgbaton.cli._filters import found
from pgbaton.cli._io import AsJson, Dsn, Queue, client_of, print_json, print_rows

COLUMNS = ["id", "state", "resolution", "job_type", "attempt", "ended_at", "error_message"]
FINISHED = ["completed", "stopped", "unscheduled", "unknown_stopped", "given_up", "failed"]


def show(
    queue: Queue,
    key: Annotated[str, typer.Argument(help="The singleton_key.", show_default=False)],
    limit: Annotated[
        int, typer.Option(min=1, max=1000, help="Maximum number of waiting jobs.")
    ] = 20,
    history: Annotated[
        int,
        typer.Option(min=0, help="Maximum number of earlier jobs; finding them scans the history."),
    ] = 10,
    dsn: Dsn = "",
    as_json: AsJson = False,
) -> None:
    """Show a key's finished jobs, the job that holds it, and the jobs that wait behind that one."""
    with client_of(dsn) as client:
        info = client.get_key(queue, key, limit)
        line = [*([] if info.holder_id is None else [info.holder_id]), *info.waiting_ids]
        search = JobSearch(queue=queue, singleton_key=key, holds_key=False)
        if info.policy == "fifo":
            search["states"] = FINISHED
        earlier = found(client, search, history, None, False).job_ids if history else []
        jobs = client.list_jobs([*(job for job in reversed(earlier) if job not in line), *line])
    if as_json:
        print_json({"key": info, "jobs": jobs})
        return
    print_rows(jobs, COLUMNS, False, "the key has no jobs")
    holder = "free" if info.holder_id is None else f"held by job {info.holder_id}"
    paused = "" if info.paused_at is None else " and paused"
    say(f"key {printable(key)} is {holder}{paused}; {info.waiting_count:,} waiting")


def busiest(
    queue: Queue,
    limit: Annotated[int, typer.Option(min=1, max=100, help="Maximum number of rows.")] = 10,
    dsn: Dsn = "",
    as_json: AsJson = False,
) -> None:
    """List the keys with the most waiting jobs."""
    with client_of(dsn) as client:
        rows = client.busiest_keys(queue, limit)
    columns = ["singleton_key", "waiting_count", "holder_id", "holder_state"]
    print_rows(rows, columns, as_json, "no key has waiting jobs")


COMMANDS: list[Callable[..., Any]] = [show, busiest]
