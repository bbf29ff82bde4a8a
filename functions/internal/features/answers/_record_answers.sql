-- Records the answers of those of these jobs that have finished and have one reserved. A removal that was completed or
-- skipped forgets the earlier answers of its row, except any that overtook it: that row must be removed again.
create or replace function pgbaton._record_answers(job_ids bigint[])
returns void
language plpgsql volatile
as $$
declare
    v_found record;
    v_removals pgbaton.answer[];
begin
    -- The update goes by address, since a join could be planned to read all answers of the queue.
    select array_agg(a.address) as addresses, array_agg(i.id) as ids, array_agg(h.ended) as ends into v_found
    from unnest(job_ids) as i (id)
    cross join lateral (
        select n.queue_id, n as ended from pgbaton.job_history as n
        where pgbaton._covers(n.lo, n.hi, i.id)
        order by n.lo desc
        limit 1
    ) as h
    cross join lateral (
        select n.dedup_id from pgbaton.dedup as n where n.queue_id = h.queue_id and n.job_id = i.id offset 0
    ) as d
    cross join lateral (
        select n.ctid as address from pgbaton.answer as n
        where n.dedup_id = d.dedup_id and n.queue_id is not distinct from h.queue_id
        for no key update
    ) as a;
    if v_found.ids is null then
        return;
    end if;
    with recorded as (
        update pgbaton.answer as a
        set job_id = h.id, state = h.state, resolution = h.resolution, claimed_at = h.claimed_at,
            finished_at = h.finished_at,
            dedup_id = case when h.state = 'unknown_stopped' then a.dedup_id end,  -- see _complete_late
            version_tag = coalesce((
                select left(t.tag, 25) from pgbaton.lane as l, unnest(l.tags) as t (tag)  -- only the version
                where l.id = h.lane_id and starts_with(t.tag, 'map_rows:')
                limit 1
            ), a.version_tag),
            result = case when a.values_hash is not null then (
                select r.result from pgbaton.job_report as r where r.job_id = h.id
            ) end
        from unnest(v_found.addresses, v_found.ids, v_found.ends) as h (address, id)
        where a.ctid = h.address
        returning case when a.is_removal and (a.state = 'completed' or a.resolution = 'skipped') then a end as removal
    )
    select array_agg(r.removal) into v_removals from recorded as r where (r.removal).is_removal;
    if v_removals is not null then
        perform pgbaton._forget_answers(array(
            select o.ctid from unnest(v_removals) as r
            cross join lateral (
                select a.ctid from pgbaton.answer as a
                where a.queue_id = r.queue_id and a.row_hash = r.row_hash and a.ordinal < r.ordinal
                    and pgbaton._has_overtaken(a, r) is not true and pgbaton._live_job_of(a) is null
                for update skip locked
            ) as o
        ), with_ids => true);
    end if;
end;
$$;
