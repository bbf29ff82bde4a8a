-- Merges the rows of lease_loss into one for each of these queues, and deletes those of dropped queues. The lock that
-- run_maintenance holds keeps two sessions from doing this at once.
create or replace function pgbaton._merge_lease_losses(queue_ids integer[])
returns void
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := greatest(pgbaton._row_limit_in_time(100000), 2);
    v_count bigint;
begin
    with merged as (
        delete from pgbaton.lease_loss as l
        where l.ctid = any (array(
            select o.ctid from pgbaton.lease_loss as o where o.queue_id = any (queue_ids)
            order by o.queue_id
            limit v_max_rows
            for update skip locked
        ))
        returning l.queue_id, l.jobs
    ), added as (
        insert into pgbaton.lease_loss (queue_id, jobs)
        select m.queue_id, sum(m.jobs)
        from merged as m
        inner join pgbaton.queue as q on q.id = m.queue_id
        group by m.queue_id
    )
    select count(*) into v_count from merged;
    perform pgbaton._note_work_left(v_count = v_max_rows);
end;
$$;
