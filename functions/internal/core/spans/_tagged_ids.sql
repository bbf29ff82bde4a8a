-- Ids of the jobs that have all of the tags. Finished and failed jobs are included only if with_finished. Raises 22004
-- or 22023.
create or replace function pgbaton._tagged_ids(tags text[], with_finished boolean)
returns bigint[]
language plpgsql stable
as $$
declare
    v_tags constant text[] := pgbaton._normalize_tags(tags);
begin
    return array(
        select g.id
        from (
            select s.lane_id, s.lo, s.hi from pgbaton.span as s where with_finished or s.state <> 'failed'
            union all
            select h.lane_id, h.lo, h.hi from pgbaton.job_history as h where with_finished
        ) as r
        cross join lateral (select n.tags from pgbaton.lane as n where n.id = r.lane_id offset 0) as l
        cross join lateral generate_series(r.lo, r.hi) as g (id)
        where l.tags @> v_tags
    );
end;
$$;
