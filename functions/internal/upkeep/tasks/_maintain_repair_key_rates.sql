-- Resumes the jobs that a per-key rate limit delayed by a clock which has since been set back. names: queue ids.
create or replace function pgbaton._maintain_repair_key_rates(at timestamptz, names text[] default null)
returns jsonb
language plpgsql volatile
as $$
declare
    v_limit record;
begin
    if names is null then
        return jsonb_build_object('rows', array(
            select l.queue_id::text from pgbaton.queue_limit as l where l.kind = 'key_rate' order by l.queue_id
        ));
    end if;
    for v_limit in
        select l.queue_id, l.refill from pgbaton.queue_limit as l
        where l.kind = 'key_rate' and l.queue_id = any (names::integer[])
        order by l.queue_id
    loop
        -- A correct clock never delays a job by more than one refill.
        if pgbaton._resume_throttled_jobs(v_limit.queue_id, at, at, pgbaton._add_interval(at, v_limit.refill)) > 0 then
            perform pgbaton._wake_queues(array[v_limit.queue_id]);
        end if;
    end loop;
    return jsonb '{}';
end;
$$;
