"""Manipulates the clock and the tables of a test database."""

from __future__ import annotations

import re
from datetime import timedelta
from functools import cache

from pgbaton import _assemble
from pgbaton._util.text import quoted
from pgbaton.testing._target import Target

ADVANCE = """
    do $$
    begin
        execute format(
            'create or replace function pgbaton._now() returns timestamptz language sql volatile as %L',
            format(
                'select clock_timestamp() + interval %L',
                (pgbaton._now() - clock_timestamp() + interval 'STEP seconds')::text
            )
        );
    end
    $$
"""  # noqa: E501
SET_RIGHT = """
    create or replace function pgbaton._now() returns timestamptz language sql volatile
    as $$ select clock_timestamp() $$
"""
TEST_WORDS = frozenset({"test", "tests", "testing", "testdb", "pytest", "unittest"})
KEPT = (
    "channel_secret",
    "enqueue_run",
    "permit",
    "queue",
    "queue_grant",
    "queue_limit",
    "schedule",
    "setting",
    "subscription",
    "tenant_limit",
)
"""Tables that hold configuration, which `clean` keeps."""
CLEAN = """
    do $$
    declare
        v_table regclass;
        v_is_filled boolean;
    begin
        for v_table in
            select c.oid from pg_catalog.pg_class as c
            where c.relnamespace = 'pgbaton'::regnamespace and c.relkind = 'r'
                and c.relname = any ('{TABLES}')
        loop
            execute format('select exists (select from only %s)', v_table) into v_is_filled;
            if v_is_filled then
                execute format('delete from only %s', v_table);
            end if;
        end loop;
        update pgbaton.permit set used = 0, ordinal = null, lease_token = null, free_at = null;
    end
    $$
"""
RESET_SCHEDULES = """
    update pgbaton.schedule
    set next_run_at = least(next_run_at, pgbaton._cron_next(cron, time_zone, pgbaton._now())),
        last_run_at = case when last_run_at <= pgbaton._now() then last_run_at end
    where next_run_at is not null
"""
# From the catalog, which any role may read.
IS_MOVED = """
    select prosrc ~ 'clock_timestamp.. [+] interval' and has_function_privilege(oid, 'execute')
    from pg_catalog.pg_proc where oid = to_regproc('pgbaton._now')
"""
SECONDS_TO_JOBS = """
    select due.queue, cast(extract(epoch from min(due.at) - pgbaton._now()) as float8)
    from (
        select j.queue, greatest(j.run_at, pgbaton._next_start(q.id, 'SINCE')) as at
        from pgbaton.live_jobs as j inner join pgbaton.queue as q on q.name = j.queue
        where j.state in ('waiting', 'pending', 'retry', 'unknown_retry')
        union all
        select q.name, (pgbaton._read_capacity(q.id, t.name, 'SINCE', reads_lanes => true)).next_at
        from (
            select distinct j.queue, pgbaton._tenant_of(j.tags) as name from pgbaton.live_jobs as j
            where j.state in ('waiting', 'pending', 'retry', 'unknown_retry')
        ) as t
        inner join pgbaton.queue as q on q.name = t.queue and q.has_tenants
    ) as due
    where due.at > 'SINCE' and isfinite(due.at)
    group by due.queue
"""


async def advance_clock(target: Target, by: timedelta) -> None:
    await require_test(target)
    await target.rows(ADVANCE.replace("STEP", format(by.total_seconds(), ".6f")))


async def read_clock(target: Target) -> str:
    """The queue's time, as text that the server reads back whatever its DateStyle."""
    [(now,)] = await target.rows("select jsonb_build_array(pgbaton._now()) ->> 0")
    return str(now)


async def advance_to_next_job(target: Target, queues: list[str], since: str) -> bool:
    """Moves the clock to when a job is due, or a rate or pause admits one; false if never.

    since: `read_clock` before the last claim. A job may have become due after that claim.
    """
    rows = await target.rows(SECONDS_TO_JOBS.replace("SINCE", since))
    waits = [seconds for queue, seconds in rows if queue in queues]
    if waits and min(waits) > 0:
        await advance_clock(target, timedelta(seconds=min(waits) + 0.001))
    return bool(waits)


async def is_clock_moved(target: Target) -> bool:
    return any(is_moved for (is_moved,) in await target.rows(IS_MOVED))


async def run_schedules(target: Target) -> None:
    await target.rows("select from pgbaton._maintain_run_schedules(pgbaton._now())")


@cache
def _clean_statement() -> str:
    tables = _assemble.table_names(_assemble.source_root()).difference(KEPT)
    return CLEAN.replace("TABLES", ",".join(sorted(tables)))


async def clean(target: Target) -> None:
    await require_test(target)
    await target.rows(_clean_statement())
    [(is_moved,)] = await target.rows(
        "select btrim(prosrc, E' \\n') <> 'select clock_timestamp()'"
        " from pg_catalog.pg_proc where oid = to_regproc('pgbaton._now')"
    )
    if is_moved:
        await target.rows(SET_RIGHT)
        await target.rows(RESET_SCHEDULES)


async def require_test(target: Target) -> None:
    """Raises unless this is a test database, to protect the jobs and the clock of a live one."""
    [(name,)] = await target.rows("select current_catalog::text")
    if not TEST_WORDS.intersection(
        word.lower() for word in re.findall("[A-Z]?[a-z]+|[A-Z]+", name)
    ):
        raise ValueError(
            "this is only for test databases, which have the word `test` in their name,"
            f" not for {quoted(name)}"
        )
