-- Raises PB008 with this hint if the queue has live jobs.
create or replace function pgbaton._require_no_live_jobs(queue pgbaton.queue, hint text)
returns void
language plpgsql volatile
as $$
declare
    v_live bigint;
begin
    select sum(s.hi - s.lo + 1) into v_live from pgbaton.span as s where s.queue_id = queue.id;
    if v_live > 0 then
        raise exception using
            errcode = 'PB008',
            message = format('queue "%s" has %s live jobs', queue.name, v_live),
            hint = hint;
    end if;
end;
$$;
