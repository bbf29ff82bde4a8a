-- Takes the shared policy locks of the queues of these live jobs, by queue id, and returns those ids.
create or replace function pgbaton._lock_queues_of(job_ids bigint[])
returns integer[]
language plpgsql volatile
as $$
begin
    return array(
        select (pgbaton._lock_queue_shared(q.name, 'operate')).id
        from (
            select n.name from pgbaton.queue as n
            where n.id = any (array(
                select distinct s.queue_id from pgbaton._id_runs(job_ids) as r
                cross join lateral (
                    select o.queue_id from pgbaton.span as o
                    where pgbaton._overlaps(o.lo, o.hi, r.first, r.last)
                    offset 0
                ) as s
            ))
            order by n.id
            offset 0
        ) as q
    );
end;
$$;
