-- Whether no other worker may be able to run a job that this report names. job_types: those that the reporting worker
-- handles; null for all.
create or replace function pgbaton._is_leftover(
    report pgbaton.leftover_report, job pgbaton.job, job_type text, job_types text[], lease interval
)
returns boolean
language plpgsql stable
as $$
declare
    v_now constant timestamptz := report.reported_at;
begin
    -- A silent worker counts as dead after a lease and two missed heartbeats. Only the time during which the reporter
    -- reached the database counts, since an outage silences all workers.
    return not exists (
        select from pgbaton.leftover_report as r
        where r.queue_id = (report).queue_id and r.singleton_key = (report).singleton_key
            and (job).id <> all (r.job_ids)
            and coalesce((
                select greatest(max(w.heartbeat_at), (report).reporting_since) from pgbaton.worker as w
                where w.worker_id = r.worker_id
                having count(*) > 0
            ) > v_now - lease - interval '2 minutes', true)
    -- Workers that send no reports are known only by a schedule that they confirm every minute, and run on time.
    ) and not exists (
        select from pgbaton.schedule as o
        where o.queue_id = (report).queue_id and coalesce(o.singleton_key, '') = (report).singleton_key
            and o.job_type = _is_leftover.job_type and (o.payload = (job).payload or o.job_type <> all (job_types))
            and (o.declared_at is null or o.declared_at > v_now - interval '3 minutes' and (
                o.is_paused or o.last_error is not null or o.next_run_at > v_now - interval '5 seconds'
            ))
    );
end;
$$;
