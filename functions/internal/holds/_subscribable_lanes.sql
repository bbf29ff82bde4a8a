-- Each of these lanes with the four pairs of a queue and a job type by which a subscription can name it; a null stands
-- for all. A pair is an array because those compare nulls as equal, so that a join can hash it. Must stay inlinable.
create or replace function pgbaton._subscribable_lanes(lane_ids integer[])
returns table (id integer, queue_id integer, job_type text, tags text[], pair text[])
language sql stable
as $$
    select l.id, l.queue_id, l.job_type, l.tags, p.pair
    from (select distinct u.id from unnest(lane_ids) as u (id)) as i
    cross join lateral (select n.* from pgbaton.lane as n where n.id = i.id offset 0) as l
    cross join lateral (select n.name from pgbaton.queue as n where n.id = l.queue_id offset 0) as q
    cross join lateral (
        values (array[q.name, l.job_type]), (array[q.name, null]), (array[null, l.job_type]), ('{null,null}')
    ) as p (pair)
$$;
