-- Merges a queue's rows of expiry_count into one for each hour of the last day, and one for all before.
create or replace function pgbaton._merge_expiry_counts(queue_id integer, at timestamptz)
returns void
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(10000);
begin
    perform from pgbaton.expiry_count as c where c.queue_id = _merge_expiry_counts.queue_id offset 50 limit 1;
    if not found then
        return;
    end if;
    with merged as (
        delete from pgbaton.expiry_count as c
        where c.ctid = any (array(
            select n.ctid from pgbaton.expiry_count as n
            where n.queue_id = _merge_expiry_counts.queue_id
            order by n.queue_id, n.expired_at
            limit v_max_rows
            for update skip locked
        ))
        returning c.*
    )
    insert into pgbaton.expiry_count (expired_at, job_id, jobs, queue_id)
    select max(m.expired_at), max(m.job_id), sum(m.jobs), m.queue_id
    from merged as m
    group by m.queue_id, case
        when m.expired_at > at - interval '24 hours' then date_bin('1 hour', m.expired_at, 'epoch')
    end;
end;
$$;
