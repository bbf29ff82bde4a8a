-- Locks the spans of those jobs that are failed, in id order, and returns their ids in the given order.
create or replace function pgbaton._lock_dead_letters(job_ids bigint[])
returns bigint[]
language plpgsql volatile
as $$
declare
    v_los constant bigint[] := array(
        select s.lo from only pgbaton.span as s
        where s.lo = any (job_ids) and s.state = 'failed'
        order by s.lo
        for update
    );
begin
    return array(
        select i.id from unnest(job_ids) with ordinality as i (id, ordinal)
        where v_los[width_bucket(i.id, v_los)] = i.id
        order by i.ordinal
    );
end;
$$;
