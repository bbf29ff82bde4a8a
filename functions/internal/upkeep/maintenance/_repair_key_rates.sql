-- Resumes the jobs of these queues that a per-key rate limit delayed by a clock which has since been set back.
create or replace function pgbaton._repair_key_rates(at timestamptz, queue_ids integer[])
returns void
language plpgsql volatile
as $$
declare
    v_limit record;
begin
    for v_limit in
        select l.queue_id, l.refill from pgbaton.queue_limit as l
        where l.kind = 'key_rate' and l.queue_id = any (queue_ids)
        order by l.queue_id
    loop
        -- A correct clock never delays a job by more than one refill.
        if pgbaton._resume_throttled_jobs(v_limit.queue_id, at, at, pgbaton._add_interval(at, v_limit.refill)) > 0 then
            perform pgbaton._wake_queues(array[v_limit.queue_id]);
        end if;
    end loop;
end;
$$;
