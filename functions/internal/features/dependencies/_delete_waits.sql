-- Deletes the job_wait rows of children that have finished or are being removed. Never waits: a locked row is deleted
-- when _settle_parents next examines the child, or by retention.
create or replace function pgbaton._delete_waits(child_ids bigint[])
returns void
language plpgsql volatile
as $$
begin
    delete from pgbaton.job_wait as w
    where (w.child_id, w.level, w.no) in (
        select n.child_id, n.level, n.no from pgbaton.job_wait as n
        where n.child_id = any (child_ids)
        for update skip locked
    );
end;
$$;
