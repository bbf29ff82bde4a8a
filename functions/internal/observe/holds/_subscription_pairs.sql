-- The four pairs of a queue and a job type by which a subscription can name this job type; a null stands for all. A
-- pair is an array because those compare nulls as equal, so that a join can hash it. Must stay inlinable.
create or replace function pgbaton._subscription_pairs(queue_id integer, job_type text)
returns table (pair text[])
language sql stable
as $$
    select p.pair from pgbaton.queue as q
    cross join lateral (
        values (array[q.name, job_type]), (array[q.name, null]), (array[null, job_type]), ('{null,null}')
    ) as p (pair)
    where q.id = queue_id
    offset 0
$$;
