-- The rows of job_outcomes for these jobs. The caller decides on access: a job that is not in visible_ids looks like
-- one that does not exist, with null in every column but its id.
create or replace function pgbaton._job_outcomes(job_ids bigint[], visible_ids bigint[])
returns setof pgbaton.job_outcome
language plpgsql stable
as $$
begin
    return query
    select
        i.id, coalesce(h.state, s.state), h.resolution, r.result, r.last_error, coalesce(h.finished_at, s.changed_at)
    from (
        select u.id, min(u.ordinal) as ordinal, u.id in (select unnest(visible_ids)) as is_visible
        from unnest(job_ids) with ordinality as u (id, ordinal)
        group by u.id
        order by 2
        offset 0
    ) as i
    left join lateral (
        select n.lo, n.state, n.changed_at from pgbaton.span as n
        where pgbaton._covers(n.lo, n.hi, i.id) and i.is_visible
        order by n.lo desc
        limit 1
    ) as s on true
    left join lateral (
        select n.state, n.resolution, n.finished_at from pgbaton.job_history as n
        where pgbaton._covers(n.lo, n.hi, i.id) and s.lo is null and i.is_visible
        limit 1
    ) as h on true
    left join lateral (
        select n.result, n.last_error from pgbaton.job_report as n
        -- Access check: only a visible job has a state here. Without it, any caller could read any result and error.
        where n.job_id = i.id and coalesce(h.state, s.state) is not null
        offset 0
    ) as r on true
    where s.lo is null or s.state = 'failed'
    order by i.ordinal;
end;
$$;
