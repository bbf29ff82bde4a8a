-- The audit entries that changed a setting, a limit or a schedule, or paused or resumed a queue or tenant, newest
-- first. The reason of each says what changed, from what to what. Calls that changed nothing are left out, as are the
-- pauses of single keys and those that handlers ask for. Reads up to max_rows (at most 1,000) entries of each queue.
-- queue: null for all that the caller may operate and, unless it is queue-restricted, the settings of the database.
-- period: how far to look back, at most 100 years.
-- Raises PB001, PB009 or 22023.
create or replace function pgbaton.setting_changes(
    queue text default null, period interval default '1 day', max_rows integer default 100
)
returns setof pgbaton.audit_entry
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue_ids constant integer[] := pgbaton._queue_filter(queue, 'operate');
    v_since timestamptz;
begin
    perform pgbaton._check_max_rows('max_rows', max_rows, 1000);
    if (period > '0' and period <= '100 years') is not true then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('period of %L is out of range', period),
            hint = 'Pass an interval above 0, at most 100 years.';
    end if;
    v_since := pgbaton._add_interval(pgbaton._now(), -period);
    return query
    select a.id, a.at, a.actor, a.action, c.queue, a.job_id, a.singleton_key, c.change, c.change
    from (
        (
            select n.* from pgbaton.setting_change as n
            where v_queue_ids is null and n.at >= v_since
            order by n.at desc, n.audit_id desc
            limit max_rows
        )
        union all
        select f.*
        from pgbaton.queue as q
        cross join lateral (
            -- A range, so that the planner cannot prefer the primary key.
            select n.* from pgbaton.setting_change as n
            where n.queue between q.name and q.name
            order by n.queue desc, n.at desc, n.audit_id desc
            limit max_rows
        ) as f
        where q.id = any (v_queue_ids) and f.at >= v_since
        order by 1 desc, 2 desc
        limit max_rows
    ) as c
    cross join lateral (select n.* from pgbaton.audit as n where n.id = c.audit_id and n.at = c.at offset 0) as a
    order by c.at desc, c.audit_id desc;
end;
$$;
