-- Merges the rows of lease_loss into one for each queue that has more than 100, and deletes those of dropped queues.
-- The lock that run_maintenance holds keeps two sessions from doing this at once. names: queue ids.
create or replace function pgbaton._maintain_merge_lease_losses(at timestamptz, names text[] default null)
returns jsonb
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := greatest(pgbaton._row_limit_in_time(100000), 2);
    v_count bigint;
begin
    if names is null then
        return jsonb_build_object('rows', array(
            select m.queue_id::text from pgbaton.lease_loss as m
            group by m.queue_id
            having count(*) > 100 or not exists (select from pgbaton.queue as q where q.id = m.queue_id)
        ));
    end if;
    with merged as (
        delete from pgbaton.lease_loss as l
        where l.ctid = any (array(
            select o.ctid from pgbaton.lease_loss as o where o.queue_id = any (names::integer[])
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
    return jsonb '{}';
end;
$$;
