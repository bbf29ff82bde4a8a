-- The advice on a job that waits for a slot: which job type fills the slots, whether those jobs hang, and the remedy.
-- That is left out if at least half of them hang, judged by up to ten of all ages: more slots would only hang too.
-- The slots are those of a queue, of one of its tenants or keys, or of the takers of _lane_workers. A worker that
-- takers omits counts if it holds a job of the queue. queue_ids: the queues whose jobs may be counted (null: all).
create or replace function pgbaton._why_slots_are_full(
    queue_id integer, remedy text, tenant text default null, key text default null, takers jsonb default null,
    queue_ids integer[] default null
)
returns text
language plpgsql volatile
as $$
declare
    v_busiest text;
    v_ids bigint[];
    v_hangs record;
begin
    with held as materialized (
        select h.*, l.job_type
        from (
            select
                s.queue_id, s.lane_id, sum(s.hi - s.lo + 1) as jobs, min(s.claimed_at) as since,
                array_agg(s.lo) as ids, array_agg(s.claimed_at) as times, coalesce(
                    (takers -> s.worker_id)::boolean,
                    bool_or(s.queue_id = _why_slots_are_full.queue_id) over (partition by s.worker_id)
                ) as is_taker
            from pgbaton.held_span as s
            where case
                when takers is null
                    then s.queue_id = _why_slots_are_full.queue_id and (key is null or s.singleton_key = key)
                else queue_ids is null or s.queue_id = any (queue_ids)
            end
            group by s.worker_id, s.queue_id, s.lane_id
        ) as h
        cross join lateral (select n.job_type, n.tenant from pgbaton.lane as n where n.id = h.lane_id offset 0) as l
        where h.is_taker and (_why_slots_are_full.tenant is null or l.tenant = _why_slots_are_full.tenant)
    )
    select
        format(
            'Job type "%s" of queue "%s" has %s of %s.', h.job_type,
            (select q.name from pgbaton.queue as q where q.id = h.queue_id), sum(h.jobs),
            pgbaton._count_text((sum(sum(h.jobs)) over ())::bigint, 'running job')
        ),
        array(select u.id from held as n cross join unnest(n.ids, n.times) as u (id, at) order by u.at, u.id)
    into v_busiest, v_ids
    from held as h
    group by h.queue_id, h.job_type
    order by sum(h.jobs) desc, min(h.since), h.queue_id, h.job_type
    limit 1;
    select
        (array_agg(w.advice order by s.place) filter (where w.advice is not null))[1] as advice,
        2 * count(w.advice) >= count(*) and count(*) > 0 as are_most
    into v_hangs
    from (select distinct 1 + (cardinality(v_ids) - 1) * n / 9 as place from generate_series(0, 9) as n) as s
    cross join lateral pgbaton._why_long_running(pgbaton._live_span(v_ids[s.place])) as w (advice)
    where v_ids is not null;
    return concat_ws(' ', v_busiest, coalesce(v_hangs.advice, (
        select 'Job ' || s.lo || ' of worker ' || s.worker_id || ' has been running longest.'
        from pgbaton._live_span(v_ids[1]) as s
    )), case when not v_hangs.are_most then remedy end);
end;
$$;
