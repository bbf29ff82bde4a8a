-- Whether a job's lost leases, with this many more, reach the max_lost_leases of its queue. False if that has none.
create or replace function pgbaton._reaches_max_lost_leases(job_id bigint, queue_id integer, more integer)
returns boolean
language plpgsql stable
as $$
declare
    v_max constant integer := pgbaton._queue_setting(queue_id, 'max_lost_leases')::integer;
begin
    return v_max is not null and pgbaton._lost_leases(job_id) + more >= v_max;
end;
$$;
