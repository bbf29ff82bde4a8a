-- Deletes the reservations of these dedup ids that got no job, so that a job that the queue's policy refused can be
-- sent again under the same id.
create or replace function pgbaton._release_dedup_ids(queue_id integer, dedup_ids text[])
returns void
language plpgsql volatile
as $$
begin
    -- "+ 0" avoids the index on job_id, where every past reservation has left a dead entry at 0.
    delete from pgbaton.dedup as d
    where d.queue_id = _release_dedup_ids.queue_id and d.job_id + 0 = 0 and d.dedup_id = any (dedup_ids);
end;
$$;
