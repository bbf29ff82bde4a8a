-- The dead_job rows for failed spans, in the given order. A failed span holds exactly one job.
create or replace function pgbaton._dead_letters(spans pgbaton.span[])
returns setof pgbaton.dead_job
language plpgsql stable
as $$
begin
    return query
    select
        s.lo, q.name, l.job_type, l.tags, j.singleton_key, j.payload, s.attempt, r.last_error, j.created_at,
        s.changed_at, s.held_key is not null
    from unnest(spans) as s
    -- offset 0 forces an index lookup for each row, whatever the table statistics say.
    cross join lateral (
        select n.job_type, n.tags from pgbaton.lane as n where n.id = s.lane_id offset 0
    ) as l
    cross join lateral (select n.name from pgbaton.queue as n where n.id = s.queue_id offset 0) as q
    cross join lateral (
        select k.singleton_key, k.payload, k.created_at from pgbaton.job as k where k.id = s.lo offset 0
    ) as j
    left join lateral (
        select n.last_error from pgbaton.job_report as n where n.job_id = s.lo offset 0
    ) as r on true;
end;
$$;
