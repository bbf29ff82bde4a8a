-- The key of a schedule's next job: its _schedule_key, unless that is only the default and the same job is in the queue
-- without a key. The run then has no key either, so that the policy keeps the two apart.
create or replace function pgbaton._key_of_run(schedule pgbaton.schedule, queue pgbaton.queue)
returns text
language plpgsql stable
as $$
declare
    v_key constant text := pgbaton._schedule_key(schedule, queue.policy);
begin
    if v_key is not distinct from schedule.singleton_key then
        return v_key;
    end if;
    return case when not exists (
        select from only pgbaton.span as s
        cross join lateral (select n.payload from pgbaton.job as n where n.id = s.lo offset 0) as j
        cross join lateral (select n.job_type, n.tags from pgbaton.lane as n where n.id = s.lane_id offset 0) as l
        where s.queue_id = queue.id and s.singleton_key = '' and s.slot is not null
            and (l.job_type, l.tags, j.payload) = (schedule.job_type, schedule.tags, schedule.payload)
    ) then v_key end;
end;
$$;
