-- The tenants of a queue that have jobs in trouble, by name in byte order. retrying: jobs that have used an attempt and
-- wait for another. failed: dead letters. snoozed: jobs that wait for the end of a snooze. Reads the leased jobs and,
-- of the queue, up to 10,000 dead letters, as many claimable rows, and as many delayed rows in each state. The counts
-- leave out what lies beyond those.
-- Raises PB001, PB009 or 22004.
create or replace function pgbaton.tenant_failures(queue text)
returns table (name text, retrying bigint, failed bigint, snoozed bigint)
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
    v_now constant timestamptz := pgbaton._now();
    v_max_rows constant integer := 10000;
begin
    perform pgbaton._require_action(v_queue, 'monitor');
    if not v_queue.has_tenants then
        return;
    end if;
    return query
    with lanes as (
        select s.lane_id, sum(s.hi - s.lo + 1) as retrying, 0 as failed, 0 as snoozed
        from pgbaton._retried_spans(array[v_queue.id], v_max_rows) as s
        where s.state in ('retry', 'unknown_retry')
        group by s.lane_id
        union all
        select f.lane_id, 0, sum(f.hi - f.lo + 1), 0
        from pgbaton._ranges_failed(array[v_queue.id], 'infinity', 9223372036854775807, v_max_rows, false) as f
        group by f.lane_id
        union all
        select d.lane_id, 0, 0, sum(d.hi - d.lo + 1)
        from pgbaton._delayed_spans(v_queue.id, '{retry}', v_max_rows) as d
        cross join lateral pgbaton._time_hold(d.lo, d, v_now) as h
        where h.hold = 'snooze'
        group by d.lane_id
    )
    select l.tenant collate "default", sum(c.retrying)::bigint, sum(c.failed)::bigint, sum(c.snoozed)::bigint
    from lanes as c
    cross join lateral (select n.tenant from pgbaton.lane as n where n.id = c.lane_id offset 0) as l
    where l.tenant <> ''
    group by l.tenant
    order by l.tenant;
end;
$$;
