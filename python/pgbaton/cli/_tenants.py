"""`pgbaton queue tenants`: list, limit and pause the tenants of a queue."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from types import SimpleNamespace
from typing import Annotated

import psycopg
import typer

from pgbaton._util.text import printable
from pgbaton.cli._errors import say
from pgbaton.cli._instead import hint_at_held_jobs, hint_at_other_pauses
from pgbaton.cli._io import (
    AsJson,
    Dsn,
    Queue,
    client_of,
    print_done,
    print_json,
    print_rows,
    transaction_of,
)
from pgbaton.cli._text import duration, when
from pgbaton.errors import NotPermitted
from pgbaton.models import TenantFailures, TenantInfo, TenantMode

COLUMNS = [
    "name",
    "backlog",
    "ready",
    "running",
    "limits",
    "held_by",
    "until",
    "snoozed",
    "retrying",
    "failed",
]


def tenants(
    queue: Queue,
    tenant: Annotated[
        str | None, typer.Argument(help="This tenant only.", show_default="all")
    ] = None,
    enabled: Annotated[
        bool | None, typer.Option("--on/--off", help="Whether the queue's tenants take turns.")
    ] = None,
    max_running: Annotated[
        int | None, typer.Option(help="Maximum number of running jobs of a tenant.")
    ] = None,
    rate_count: Annotated[
        int | None,
        typer.Option("--rate-count", "--rate", help="Maximum job starts of a tenant per --per."),
    ] = None,
    rate_interval: Annotated[
        str | None,
        typer.Option("--rate-interval", "--per", help="Interval, for example '1 minute'."),
    ] = None,
    clear_limits: Annotated[
        bool, typer.Option("--clear-limits", help="Remove TENANT's own limits, or the default.")
    ] = False,
    pause: Annotated[
        str | None, typer.Option(help="Pause TENANT for this long, for example '10 minutes'.")
    ] = None,
    resume: Annotated[bool, typer.Option("--resume", help="End the pause of TENANT.")] = False,
    limit: Annotated[int, typer.Option(min=1, max=1000, help="Maximum number of rows.")] = 100,
    after: Annotated[
        str | None, typer.Option(help="Continue after this tenant, from the previous page.")
    ] = None,
    dsn: Dsn = "",
    as_json: AsJson = False,
) -> None:
    """List the tenants of a queue, or change their limits and pauses.

    Limits without TENANT are the default for each tenant. A limit that is not named is removed.
    """
    limits = (max_running, rate_count, rate_interval)
    has_limits = limits != (None, None, None)
    if tenant is None and (pause is not None or resume):
        raise typer.BadParameter("--pause and --resume need a TENANT")
    if tenant is not None and enabled is not None:
        raise typer.BadParameter("--on and --off are for the whole queue: leave TENANT out")
    if pause is not None and resume:
        raise typer.BadParameter("pass either --pause or --resume")
    if has_limits and clear_limits:
        raise typer.BadParameter("pass either limits or --clear-limits")
    done = []
    before = _limits_in_force(dsn, queue, tenant) if has_limits and tenant is not None else None
    with transaction_of(dsn) as client:
        if enabled is not None:
            client.set_tenant_mode(queue, enabled)
            done.append(f"tenants are {'on' if enabled else 'off'}")
        if has_limits or clear_limits:
            client.set_tenant_limits(queue, tenant, *limits)
            which = "default limits of tenants" if tenant is None else f"limits of tenant {tenant}"
            done.append(f"the {which} are {'set' if has_limits else 'removed'}")
        if tenant is not None and pause is not None:
            client.pause_tenant(queue, tenant, pause)
            done.append(f"tenant {tenant} is paused")
        if tenant is not None and resume:
            client.resume_tenant(queue, tenant)
            done.append(f"tenant {tenant} is resumed")
        if not done:
            mode = client.get_tenant_mode(queue)
            rows = client.list_tenants(queue, after, limit, tenant)
    if done:
        sentence = printable(f"queue {queue}: {', '.join(done)}")
        print_done({"queue": queue, "tenant": tenant}, sentence, as_json)
        if enabled is False:
            say(
                "note: any pauses and limits of tenants are removed, so the jobs that they held can"
                " start now; --on does not restore them",
                "yellow",
            )
        for note in _lifted(before, max_running, rate_count):
            say(printable(f"note: tenant {tenant} {note}"), "yellow")
        if tenant is not None and resume:
            with client_of(dsn) as client:
                hint_at_other_pauses(client, queue, "tenant")
                hint_at_held_jobs(client, {"queue": queue, "tags": [f"tenant:{tenant}"]})
        return
    failures = _failures(dsn, queue, rows)
    if as_json:
        print_json({"mode": mode, "tenants": rows, "failures": list(failures.values())})
    else:
        _print(mode, rows, failures, limit)


def _failures(dsn: str, queue: str, rows: list[TenantInfo]) -> dict[str, TenantFailures]:
    """Those of the listed tenants, by name; none before an upgrade."""
    names = {row.name for row in rows}
    with client_of(dsn) as client, suppress(psycopg.errors.UndefinedFunction):
        return {one.name: one for one in client.tenant_failures(queue) if one.name in names}
    return {}


def _limits_in_force(dsn: str, queue: str, tenant: str) -> TenantInfo | TenantMode | None:
    """None if the role may change the limits but not read them."""
    with client_of(dsn) as client, suppress(NotPermitted, psycopg.errors.InsufficientPrivilege):
        return next(iter(client.list_tenants(queue, tenant=tenant)), client.get_tenant_mode(queue))
    return None


def _lifted(
    before: TenantInfo | TenantMode | None, max_running: int | None, rate_count: int | None
) -> Iterator[str]:
    """A sentence for each limit that a tenant had, and that its new limits leave out."""
    why = "because its own limits replace the default and its earlier ones as a whole"
    if before is not None and before.max_running and max_running is None:
        yield (
            f"is no longer limited to {before.max_running:,} running jobs, {why};"
            f" to keep that, repeat the command with --max-running {before.max_running}"
        )
    if before is not None and before.rate_count and rate_count is None:
        yield (
            f"is no longer limited to {before.rate_count:,} starts in"
            f" {duration(before.rate_interval)}, {why}; to keep that, repeat the command with"
            " --rate and --per"
        )


def _print(
    mode: TenantMode, rows: list[TenantInfo], failures: dict[str, TenantFailures], limit: int
) -> None:
    print_rows(
        [_row(tenant, failures.get(tenant.name)) for tenant in rows], COLUMNS, False, "no tenants"
    )
    if len(rows) == limit:
        say("there may be more: pass the last name as --after")
    if not mode.has_tenants:
        say("tenants are off in this queue: pass --on to let them take turns")
    if default := _limits(mode):
        say(f"default limits: {default}")
    if mode.paused_until is not None:
        say(f"a handler has paused the whole queue, which resumes {when(mode.paused_until)}")


def _row(tenant: TenantInfo, failures: TenantFailures | None) -> SimpleNamespace:
    return SimpleNamespace(
        name=tenant.name,
        backlog=f"{tenant.backlog:,}+" if tenant.is_lower_bound else tenant.backlog,
        ready=f"{tenant.ready:,}+" if tenant.is_lower_bound else tenant.ready,
        running=tenant.running,
        limits=_limits(tenant) + " (own)" * tenant.has_own_limits,
        held_by=tenant.held_by,
        until=tenant.next_start_at,
        snoozed=failures.snoozed if failures else 0,
        retrying=failures.retrying if failures else 0,
        failed=failures.failed if failures else 0,
    )


def _limits(of: TenantInfo | TenantMode) -> str:
    running = [f"{of.max_running:,} at once"] if of.max_running else []
    rate = [f"{of.rate_count:,} in {duration(of.rate_interval)}"] if of.rate_count else []
    return ", ".join(running + rate)
