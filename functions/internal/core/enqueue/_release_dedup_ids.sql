-- Deletes the reservations of these dedup ids that got no job, so that a job that the queue's policy refused can be
-- sent again under the same id.
create or replace function pgbaton._release_dedup_ids(queue_id integer, dedup_ids text[])
returns void
language plpgsql volatile
as $$
begin
    -- An ordered range for each id: without statistics, the planner could read all ids of the queue. "+ 0" avoids the
    -- index on job_id, where every past reservation has left a dead entry at 0.
    delete from pgbaton.dedup as d
    where d.ctid = any (array(
        select r.ctid from unnest(dedup_ids) as u (id)
        cross join lateral (
            select n.ctid from pgbaton.dedup as n
            where n.queue_id = _release_dedup_ids.queue_id and n.dedup_id between u.id and u.id and n.job_id + 0 = 0
            order by n.dedup_id
            limit 1
        ) as r
    ));
end;
$$;
