-- The latest jobs of a schedule that have finished, and its last job if that is a dead letter. A job does not name its
-- schedule, so earlier ones are recognized by their lane, key, payload and header.
create or replace function pgbaton._ended_runs(schedule pgbaton.schedule)
returns table (job_id bigint, state pgbaton.job_state, resolution text)
language plpgsql stable
as $$
declare
    v_last record;
begin
    select j.lane_id, j.singleton_key, j.payload into v_last from pgbaton.job as j where j.id = schedule.last_job_id;
    if not found then
        return;
    end if;
    return query
    select s.lo, s.state, null::text from only pgbaton.span as s
    where s.lo = schedule.last_job_id and s.state = 'failed'
    union
    select schedule.last_job_id, h.state, h.resolution from pgbaton.job_history as h
    where pgbaton._covers(h.lo, h.hi, schedule.last_job_id)
    union
    select h.id, h.state, h.resolution
    from (
        select generate_series(r.hi, r.lo, -1) as id, r.state, r.resolution
        from (
            select n.lo, n.hi, n.state, n.resolution from pgbaton.job_history as n
            where n.lane_id = v_last.lane_id
            order by n.lane_id desc, n.finished_at desc, n.lo desc
            limit 100
        ) as r
        limit 100
    ) as h
    cross join lateral (
        select n.singleton_key, n.payload, n.options from pgbaton.job as n where n.id = h.id offset 0
    ) as j
    where (j.options).headers ? 'pgbaton-scheduled-at' and j.payload = v_last.payload
        and j.singleton_key is not distinct from v_last.singleton_key;
end;
$$;
