-- For health(): facts on the first job of each of these lanes, which has waited longest in its queue: that it
-- mostly waited for its key, and what fills its workers. facts: as sentences; null if there are none. by_queue: for
-- findings, an object for each queue with job_id, and perhaps key, jobs_ahead and the columns of _busiest_type.
-- busy_queues: the queues in which jobs wait for busy workers. queue_ids: those that may be named (null: all).
create or replace function pgbaton._examine_oldest_jobs(
    lane_ids integer[], busy_queues text[], queue_ids integer[], at timestamptz, out facts text, out by_queue jsonb
)
language plpgsql volatile
as $$
declare
    v_event_floor constant bigint := pgbaton._event_floor();
    v_first record;
    v_own jsonb;
    v_ahead text;
begin
    by_queue := '{}';
    for v_first in
        with oldest as materialized (
            select l.queue_id, u.ordinal::integer as ordinal
            from unnest(lane_ids) with ordinality as u (id, ordinal)
            cross join lateral (select n.queue_id from pgbaton.lane as n where n.id = u.id offset 0) as l
        ), workers as materialized (
            select w.* from pgbaton._lane_workers(lane_ids, at) as w
        )
        select
            o.queue_id, q.name, s.lo as job_id, s.held_key, j.since,
            pgbaton._ready_since(s.lo, o.queue_id, s.held_key, j.since) as ready,
            (select w.takers from workers as w where q.name = any (busy_queues) and s.lane_id = any (w.ids)) as takers,
            (select l.priority from pgbaton.lane as l where l.id = s.lane_id) < (
                select max(l.priority) from pgbaton.lane as l where l.queue_id = o.queue_id and l.tenant = ''
            ) as may_be_outranked
        from oldest as o
        cross join lateral (select n.name from pgbaton.queue as n where n.id = o.queue_id offset 0) as q
        cross join lateral pgbaton._tenant_lane_head(lane_ids[o.ordinal], v_event_floor) as h
        cross join lateral (
            select n.* from pgbaton.claimable_span as n where n.lane_id = lane_ids[o.ordinal] and n.position = h.head
            offset 0
        ) as s
        cross join lateral (
            select greatest(n.created_at, s.run_at, s.changed_at) as since from pgbaton.job as n where n.id = s.lo
            offset 0
        ) as j
        order by o.ordinal
    loop
        v_own := jsonb_build_object('job_id', v_first.job_id);
        if v_first.ready - v_first.since > at - v_first.ready then
            facts := concat_ws(' ', facts, format(
                'In "%s", job %s mostly waited for its key "%s", and has been claimable only since %s. '
                'More workers do not speed up one key.',
                v_first.name, v_first.job_id, pgbaton._truncate_text(v_first.held_key, 100), v_first.ready
            ));
            v_own := v_own || jsonb_build_object('key', v_first.held_key);
        end if;
        if v_first.name = any (busy_queues) then
            v_ahead := case when v_first.may_be_outranked then pgbaton._why_jobs_ahead(v_first.job_id) end;
            v_own := v_own || jsonb_build_object('jobs_ahead', v_ahead) || coalesce(
                (select to_jsonb(b) from pgbaton._busiest_type(v_first.queue_id, v_first.takers, queue_ids) as b), '{}'
            );
            facts := nullif(concat_ws(' ', facts, (
                select format('In "%s", job %s has waited longest for its workers. ', v_first.name, v_first.job_id)
                    || concat_ws(' ', f.why, v_ahead)
                from pgbaton._why_workers_full(v_first.queue_id, v_first.takers, queue_ids) as f (why)
                where strpos(concat(facts), f.why) = 0  -- queues often share their workers
            )), '');
        end if;
        by_queue := by_queue || jsonb_build_object(v_first.name, v_own);
    end loop;
end;
$$;
