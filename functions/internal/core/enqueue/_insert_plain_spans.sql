-- Inserts the spans of jobs that are already in pgbaton.job, for a standard queue, and wakes idle workers. The arrays
-- come from _group_into_spans.
create or replace function pgbaton._insert_plain_spans(
    queue pgbaton.queue,
    lane_id integer,
    run_at timestamptz,
    los bigint[],
    his bigint[],
    day date,
    singleton_keys text[] default null,
    lane_ids integer[] default null,
    run_ats timestamptz[] default null
)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_sleepers_from constant bigint := pgbaton._floor_for_waking();
    v_is_due constant boolean := coalesce(run_at <= v_now, true);
begin
    perform pg_current_xact_id();  -- before a position is allocated: see _record_horizon
    if v_is_due or run_ats is not null then
        insert into pgbaton.ready_span (lo, hi, position, run_at, day, queue_id, lane_id, state, ready, singleton_key)
        select
            s.lo, s.hi, nextval('pgbaton.position_seq') + (s.hi - s.lo), coalesce(s.run_at, _insert_plain_spans.run_at),
            _insert_plain_spans.day, queue.id, coalesce(s.lane_id, _insert_plain_spans.lane_id), 'pending', true,
            s.singleton_key
        from (
            select
                unnest(los) as lo, unnest(his) as hi, unnest(singleton_keys) as singleton_key,
                unnest(lane_ids) as lane_id, unnest(run_ats) as run_at
        ) as s
        where coalesce(s.run_at <= v_now, v_is_due);
    end if;
    if not v_is_due or run_ats is not null then
        insert into pgbaton.span (lo, hi, position, run_at, day, queue_id, lane_id, state, ready, singleton_key)
        select
            s.lo, s.hi, nextval('pgbaton.position_seq') + (s.hi - s.lo), coalesce(s.run_at, _insert_plain_spans.run_at),
            _insert_plain_spans.day, queue.id, coalesce(s.lane_id, _insert_plain_spans.lane_id), 'pending', false,
            s.singleton_key
        from (
            select
                unnest(los) as lo, unnest(his) as hi, unnest(singleton_keys) as singleton_key,
                unnest(lane_ids) as lane_id, unnest(run_ats) as run_at
        ) as s
        where not coalesce(s.run_at <= v_now, v_is_due);
    end if;
    if pgbaton._is_tenant_lane(lane_id) or pgbaton._has_tenant_lanes(lane_ids) then
        perform pgbaton._add_turns(lane_ids || lane_id);
    end if;
    if exists (select from pgbaton.sleeper as s where s.id >= v_sleepers_from) then
        perform pgbaton._wake_lanes(
            array_agg(distinct coalesce(s.lane_id, _insert_plain_spans.lane_id)), min(t.due_at),
            jobs => sum(s.hi - s.lo + 1)::bigint, may_announce => min(t.due_at) is null
        )
        from unnest(los, his, lane_ids, run_ats) as s (lo, hi, lane_id, run_at)
        cross join lateral (
            select nullif(greatest(coalesce(s.run_at, _insert_plain_spans.run_at), v_now), v_now) as due_at
        ) as t
        group by t.due_at is null
        order by t.due_at is null desc;
    end if;
end;
$$;
