-- Stores detached spans in other lanes of their queue and tenant. They keep their states and positions.
-- old_lanes: those of the spans, ascending. new_lanes is parallel to it.
create or replace function pgbaton._change_lanes(spans pgbaton.span[], old_lanes integer[], new_lanes integer[])
returns void
language plpgsql volatile
as $$
declare
    v_ready_lanes integer[];
    v_moved pgbaton.span[];
begin
    update pgbaton.job as j
    set lane_id = new_lanes[width_bucket(j.lane_id, old_lanes)]
    where j.id = any (array(select generate_series(s.lo, s.hi) from unnest(spans) as s));
    v_moved := array(
        select pgbaton._make_span(
            lo => s.lo, hi => s.hi, lane_position => s.position, key_position => s.key_position,
            lease_token => s.lease_token, lease_until => s.lease_until, claimed_at => s.claimed_at,
            started_at => s.started_at, run_at => s.run_at, changed_at => s.changed_at, day => s.day,
            queue_id => s.queue_id, lane_id => new_lanes[width_bucket(s.lane_id, old_lanes)], state => s.state,
            attempt => s.attempt, extra_attempts => s.extra_attempts, slot => s.slot, ready => s.ready,
            singleton_key => s.singleton_key, held_key => s.held_key, worker_id => s.worker_id, policy => s.policy
        )
        from unnest(spans) as s
    );
    perform pgbaton._insert_spans(v_moved);
    with rewound as (
        -- Their positions may be below the new lane's watermark.
        insert into pgbaton.rewind (lane_id, position)
        select p.lane_id, min(p.position) from unnest(v_moved) as p where p.ready group by p.lane_id
        returning lane_id
    )
    select array_agg(r.lane_id) into v_ready_lanes from rewound as r;
    if v_ready_lanes is not null then
        -- A worker that polled while the spans were locked found nothing, and may be idle now.
        perform pgbaton._wake_lanes(v_ready_lanes, jobs => pgbaton._count_jobs(spans));
    end if;
end;
$$;
