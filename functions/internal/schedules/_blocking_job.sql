-- One of the jobs that occupies the key of a declared schedule and holds up a later job, or null. A run that is due
-- within two minutes counts as such a job, because a policy that refuses it would leave it out.
create or replace function pgbaton._blocking_job(queue_id integer, singleton_key text, job_ids bigint[], at timestamptz)
returns bigint
language plpgsql volatile
as $$
begin
    if job_ids = '{}' or not exists (
        select from pgbaton.schedule as o
        where o.queue_id = _blocking_job.queue_id and coalesce(o.singleton_key, '') = _blocking_job.singleton_key
            and o.declared_at is not null and not o.is_paused
            and (o.next_run_at < at + interval '2 minutes' or exists (
                select from only pgbaton.span as w
                where w.queue_id = _blocking_job.queue_id and w.singleton_key = _blocking_job.singleton_key
                    and w.state = 'waiting'
            ))
    ) then
        return null;
    end if;
    return (
        select s.lo from only pgbaton.span as s
        where s.queue_id = _blocking_job.queue_id and s.singleton_key = _blocking_job.singleton_key
            and s.slot is not null and array_position(job_ids, s.lo) is not null
        limit 1
    );
end;
$$;
