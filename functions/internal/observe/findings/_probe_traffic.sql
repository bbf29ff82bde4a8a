-- Looks for a finished job of the type in each sixteenth of a period; among tenants, in its first 200 rows.
-- is_steady: nearly all have one, and these were not enqueued together. Random traffic that is so steady is almost
-- never silent for as long.
create or replace function pgbaton._probe_traffic(
    queue_id integer, job_type text, since timestamptz, until timestamptz, out has_jobs boolean, out is_steady boolean
)
language plpgsql stable
as $$
declare
    v_group_ids constant integer[] := array(
        select distinct case when pgbaton._is_common_lane(l.id) then l.id else -l.queue_id end from pgbaton.lane as l
        where l.queue_id = _probe_traffic.queue_id and l.job_type = _probe_traffic.job_type and l.tenant = ''
    );
begin
    select count(*) > 0, count(*) >= 14 and max(j.created_at) - min(j.created_at) >= (until - since) / 2
    into has_jobs, is_steady
    from pgbaton._time_slices(since, until, 16) as s
    cross join lateral (
        select r.hi
        from unnest(v_group_ids) as g (id)
        cross join lateral (select o.* from pgbaton._history_of_group(g.id, s.starts_at, s.ends_at) as o limit 200) as r
        where g.id > 0 or (select l.job_type from pgbaton.lane as l where l.id = r.lane_id) = _probe_traffic.job_type
        limit 1
    ) as h
    cross join lateral (select o.created_at from pgbaton.job as o where o.id = h.hi offset 0) as j;
end;
$$;
