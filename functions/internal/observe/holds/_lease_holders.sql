-- The leased jobs, counted by lane and worker. has_silent, has_live: whether _silent_since finds the worker of some of
-- them silent, and of some not.
create or replace function pgbaton._lease_holders(at timestamptz)
returns table (
    queue_id integer, tenant text, job_type text, worker_id text, jobs bigint, has_silent boolean, has_live boolean
)
language plpgsql stable
as $$
begin
    return query
    select
        h.queue_id, l.tenant, l.job_type, h.worker_id, h.jobs,
        h.is_suspect and pgbaton._silent_since(h.worker_id, h.queue_id, h.first_at, at) is not null,
        not h.is_suspect or pgbaton._silent_since(h.worker_id, h.queue_id, h.last_at, at) is null
    from (
        select
            s.queue_id, s.lane_id, s.worker_id, sum(s.hi - s.lo + 1)::bigint as jobs, min(s.claimed_at) as first_at,
            max(s.claimed_at) as last_at, s.worker_id in (
                select w.worker_id from pgbaton.worker as w where pgbaton._is_silent(w.heartbeat_at, at)
            ) as is_suspect
        from pgbaton.held_span as s
        group by s.queue_id, s.lane_id, s.worker_id
    ) as h
    cross join lateral (select n.tenant, n.job_type from pgbaton.lane as n where n.id = h.lane_id offset 0) as l;
end;
$$;
