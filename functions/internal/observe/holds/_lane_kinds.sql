-- These lanes, in groups that no worker can tell apart: those of one queue and job type that have the same of the tags
-- that workers require. So a tenant's lanes are usually grouped with those of the others.
create or replace function pgbaton._lane_kinds(lane_ids integer[], required_tags text[])
returns table (ids integer[], queue_id integer, job_type text, tags text[])
language plpgsql stable
as $$
begin
    return query
    select array_agg(l.id), l.queue_id, l.job_type, l.tags
    from (select distinct u.id from unnest(lane_ids) as u (id)) as i
    cross join lateral (
        select n.id, n.queue_id, n.job_type, array(select t from unnest(n.tags) as t where t = any (required_tags))
        from pgbaton.lane as n
        where n.id = i.id
        offset 0
    ) as l (id, queue_id, job_type, tags)
    group by l.queue_id, l.job_type, l.tags;
end;
$$;
