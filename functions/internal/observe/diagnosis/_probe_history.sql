-- Cuts a period into slices, and returns from each one finished job of the type, if it finds one. Among tenants, it
-- looks at 200 rows of a slice. group_ids: the type's _history_groups.
create or replace function pgbaton._probe_history(
    group_ids integer[], job_type text, since timestamptz, until timestamptz, slices integer
)
returns table (created_at timestamptz, run_seconds double precision)
language plpgsql stable
as $$
begin
    return query
    select j.created_at, date_part('epoch', h.finished_at - h.claimed_at)
    from pgbaton._time_slices(since, until, slices) as s
    cross join lateral (
        select r.*
        from unnest(group_ids) as g (id)
        cross join lateral (select o.* from pgbaton._history_of_group(g.id, s.starts_at, s.ends_at) as o limit 200) as r
        where g.id > 0 or (select l.job_type from pgbaton.lane as l where l.id = r.lane_id) = _probe_history.job_type
        limit 1
    ) as h
    cross join lateral (select o.created_at from pgbaton.job as o where o.id = h.hi offset 0) as j;
end;
$$;
