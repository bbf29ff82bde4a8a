-- One of the jobs that occupies the key of a declared schedule and holds up a later job, or null. A run that is due
-- within two minutes counts as such a job, because a policy that refuses it would leave it out.
create or replace function pgbaton._blocking_job(queue_id integer, singleton_key text, job_ids bigint[], at timestamptz)
returns bigint
language plpgsql volatile
as $$
declare
    v_policy pgbaton.queue_policy;
begin
    if job_ids = '{}' then
        return null;
    end if;
    v_policy := (select q.policy from pgbaton.queue as q where q.id = _blocking_job.queue_id);
    return (
        select s.lo
        from unnest(pgbaton._reported_keys(_blocking_job.queue_id, _blocking_job.singleton_key)) as k (key)
        cross join lateral (
            select n.lo from only pgbaton.span as n
            where n.queue_id = _blocking_job.queue_id and n.singleton_key = k.key and n.slot is not null
            offset 0
        ) as s
        where array_position(job_ids, s.lo) is not null and exists (
            select from pgbaton.schedule as o
            where o.queue_id = _blocking_job.queue_id and coalesce(pgbaton._schedule_key(o, v_policy), '') = k.key
                and o.declared_at is not null and not o.is_paused
                and (o.next_run_at < at + interval '2 minutes' or exists (
                    select from only pgbaton.span as w
                    where w.queue_id = _blocking_job.queue_id and w.singleton_key = k.key and w.state = 'waiting'
                    offset 0
                ))
        )
        limit 1
    );
end;
$$;
