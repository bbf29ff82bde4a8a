"""`pgbaton queue tenants`: list, limit and pause the tenants of a queue."""

from __future__ import annotations

from collections.abc import Iterator
from types import SimpleNamespace
from typing import Annotated, NamedTuple

import typer

from pgbaton._client.sync.prior_state import NO_LIMITS, TenantState, tenant_state
from pgbaton._client.sync.tenant_counts import COUNTS, failures_of, lower_bounds, troubled
from pgbaton._util.text import shell_word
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
    print_unchanged,
    say_if_full,
    transaction_of,
)
from pgbaton.cli._limit_options import Limits, limits_text, say_former_limits
from pgbaton.cli._text import Count, duration, when
from pgbaton.models import ListedTenantFailures, TenantInfo, TenantMode

LIMITS = ("max_running", "rate_count", "rate_interval")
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
    given = limits_text(dict(zip(LIMITS, limits, strict=True)))
    has_limits = limits != (None, None, None)
    if tenant is None and (pause is not None or resume):
        raise typer.BadParameter("--pause and --resume need a TENANT")
    if tenant is not None and enabled is not None:
        raise typer.BadParameter("--on and --off are for the whole queue: leave TENANT out")
    if pause is not None and resume:
        raise typer.BadParameter("pass either --pause or --resume")
    if has_limits and clear_limits:
        raise typer.BadParameter("pass either limits or --clear-limits")
    if enabled is None and pause is None and not (has_limits or clear_limits or resume):
        _list(dsn, queue, tenant, after, limit, as_json)
        return
    with client_of(dsn) as reader:  # a refused read must not abort the changes
        before = tenant_state(reader, queue, tenant)
        with transaction_of(dsn) as client:
            if enabled is not None:
                client.set_tenant_mode(queue, enabled)
            if has_limits or clear_limits:
                client.set_tenant_limits(queue, tenant, *limits)
            if tenant is not None and pause is not None:
                client.pause_tenant(queue, tenant, pause)
            if tenant is not None and resume:
                client.resume_tenant(queue, tenant)
        now = tenant_state(reader, queue, tenant)
        effects = []
        if enabled is not None:
            effects.append(_of_mode(before, now, enabled))
        if has_limits or clear_limits:
            effects.append(_of_limits(before, now, tenant, given))
        if pause is not None or resume:
            effects.append(_of_pause(before, now, tenant, resume))
        report = print_done if any(effect.is_change for effect in effects) else print_unchanged
        said = ", ".join(effect.text for effect in effects)
        report({"queue": queue, "tenant": tenant}, f"queue {queue}: {said}", as_json)
        if enabled is False and (before is None or before.mode.has_tenants):
            say(
                "note: any pauses and limits of tenants are removed, so the jobs that they held can"
                " start now; --on does not restore them",
                "yellow",
            )
        if has_limits or clear_limits or (enabled is False and before is not None):
            say_former_limits(_own_limits(before), _own_limits(now))
        if clear_limits and tenant is not None and now and (default := _limits(now.mode)):
            say(f"the default limits apply: {default}")
        if has_limits and tenant is not None and before is not None:
            for note in _lifted(before.info or before.mode, max_running, rate_count):
                say(f"note: tenant {tenant} {note}", "yellow")
        if tenant is not None and resume:
            hint_at_other_pauses(reader, queue, "tenant")
            hint_at_held_jobs(reader, {"queue": queue, "tags": [f"tenant:{tenant}"]})


def _own_limits(state: TenantState | None) -> Limits | None:
    return None if state is None else dict(zip(LIMITS, state.own_limits, strict=True))


class Effect(NamedTuple):
    """What one option did. If the role may not read the state, it counts as a change."""

    is_change: bool
    text: str


def _of_mode(before: TenantState | None, now: TenantState | None, enabled: bool) -> Effect:
    word = "on" if enabled else "off"
    is_same = (
        before
        and now
        and (
            (before.mode.has_tenants, before.mode.ignores_tenants)
            == (now.mode.has_tenants, now.mode.ignores_tenants)
        )
    )
    return Effect(not is_same, f"tenants are {'already ' if is_same else ''}{word}")


def _of_limits(
    before: TenantState | None, now: TenantState | None, tenant: str | None, given: str
) -> Effect:
    if before is None or now is None or before.own_limits != now.own_limits:
        which = "default limits of tenants" if tenant is None else f"limits of tenant {tenant}"
        return Effect(True, f"the {which} are {f'set: {given}' if given else 'removed'}")
    if tenant is None:
        which = (
            "no default limits" if now.own_limits == NO_LIMITS else "these default limits already"
        )
        return Effect(False, f"tenants have {which}")
    if now.info is None:
        return Effect(False, f"there is no tenant {tenant}")
    which = "no limits of its own" if now.own_limits == NO_LIMITS else "these limits already"
    return Effect(False, f"tenant {tenant} has {which}")


def _of_pause(
    before: TenantState | None, now: TenantState | None, tenant: str | None, resume: bool
) -> Effect:
    is_over = now is not None and now.paused_until is None and not resume  # a very short pause
    if before is None or now is None or before.paused_until != now.paused_until or is_over:
        return Effect(True, f"tenant {tenant} is {'resumed' if resume else 'paused'}")
    if not resume:
        ends = when(now.paused_until)
        return Effect(False, f"tenant {tenant} already has a longer pause, which ends {ends}")
    return Effect(
        False, f"tenant {tenant} is not paused" if now.info else f"there is no tenant {tenant}"
    )


def _lifted(
    before: TenantInfo | TenantMode, max_running: int | None, rate_count: int | None
) -> Iterator[str]:
    """A sentence for each limit that a tenant had, and that its new limits leave out."""
    why = "because its own limits replace the default and its earlier ones as a whole"
    if before.max_running and max_running is None:
        yield (
            f"is no longer limited to {before.max_running:,} running jobs, {why};"
            f" to keep that, repeat the command with --max-running {before.max_running}"
        )
    if before.rate_count and rate_count is None:
        yield (
            f"is no longer limited to {before.rate_count:,} starts in"
            f" {duration(before.rate_interval)}, {why}; to keep that, repeat the command with"
            " --rate and --per"
        )


def _list(
    dsn: str, queue: str, tenant: str | None, after: str | None, limit: int, as_json: bool
) -> None:
    with client_of(dsn) as client:
        mode = client.get_tenant_mode(queue)
        rows = client.list_tenants(queue, after, limit, tenant)
        failures = failures_of(client, queue, rows, after)
    if as_json:
        counts = {"failures": troubled(failures), "lower_bounds": lower_bounds(failures)}
        print_json({"mode": mode, "tenants": rows, **counts})
        return
    print_rows(list(map(_row, rows, failures, strict=True)), COLUMNS, False, "no tenants")
    if lower_bounds(failures) or any(row.is_lower_bound for row in rows):
        say("+ marks a count that stopped early: there may be more such jobs")
    if rows and tenant is None:
        say_if_full(rows, limit, f"pass --after {shell_word(rows[-1].name)}")
    if not mode.has_tenants:
        say("tenants are off in this queue: pass --on to let them take turns")
    if default := _limits(mode):
        say(f"default limits: {default}")
    if mode.paused_until is not None:
        say(f"a handler has paused the whole queue, which resumes {when(mode.paused_until)}")


def _row(tenant: TenantInfo, failures: ListedTenantFailures) -> SimpleNamespace:
    counts = {n: Count(getattr(failures, n), n in failures.lower_bounds) for n in COUNTS}
    return SimpleNamespace(
        name=tenant.name,
        backlog=Count(tenant.backlog, tenant.is_lower_bound),
        ready=Count(tenant.ready, tenant.is_lower_bound),
        running=tenant.running,
        limits=_limits(tenant) + " (own)" * tenant.has_own_limits,
        held_by=tenant.held_by,
        until=tenant.next_start_at,
        **counts,
    )


def _limits(of: TenantInfo | TenantMode) -> str:
    running = [f"{of.max_running:,} at once"] if of.max_running else []
    rate = [f"{of.rate_count:,} in {duration(of.rate_interval)}"] if of.rate_count else []
    return ", ".join(running + rate)
