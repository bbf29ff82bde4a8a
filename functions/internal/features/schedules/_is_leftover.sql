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
    v_is_other_type constant boolean := coalesce(job_type <> all (job_types), false);
    -- A worker that ran beside the job's own has not replaced it, so that one may only be restarting.
    v_ran_beside constant boolean := v_is_other_type and exists (
        select from pgbaton.worker as w where w.worker_id = (report).worker_id and w.started_at < (job).created_at
    );
    v_enqueued_payload constant jsonb := coalesce(
        (select c.old_payload from pgbaton.job_correction as c where c.job_id = (job).id and c.ordinal = 1), job.payload
    );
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
    -- A key that is a schedule's name concerns only the workers of that schedule.
    ) and not exists (
        select from pgbaton.schedule as o
        where (report).singleton_key = '' and o.name = (job).singleton_key and o.job_type <> all (job_types)
    -- Reports may still be about the payload before a correction.
    ) and not exists (
        select from pgbaton.job_correction as c
        where c.job_id = (job).id and abs(extract(epoch from v_now - c.changed_at)) < 60
    -- A worker without a periodic task on this key sends no reports, but its heartbeat names its job types.
    ) and not exists (
        select from pgbaton.worker as w
        cross join lateral jsonb_to_recordset(w.subscriptions) as s (queue text, job_type text)
        where v_is_other_type and w.worker_id <> (report).worker_id
            and greatest(w.heartbeat_at, (report).reporting_since) > v_now - lease - interval '2 minutes'
            and (w.queue_ids = '{}' or (report).queue_id = any (w.queue_ids))
            and w.tags <@ (select l.tags from pgbaton.lane as l where l.id = (job).lane_id)
            and coalesce(s.queue = (select q.name from pgbaton.queue as q where q.id = (report).queue_id), true)
            and coalesce(s.job_type = _is_leftover.job_type, true)
    -- Other programs are known only by a schedule that they confirm every minute, and run on time.
    ) and not exists (
        select from pgbaton.schedule as o
        where o.queue_id = (report).queue_id and coalesce(o.singleton_key, '') = (report).singleton_key
            and o.job_type = _is_leftover.job_type and (o.payload = v_enqueued_payload or v_is_other_type)
            and (o.declared_at is null or o.declared_at > v_now - interval '3 minutes' and (
                v_ran_beside or o.is_paused or o.last_error is not null or o.next_run_at > v_now - interval '5 seconds'
                or o.held_run_at = o.next_run_at
            ))
    );
end;
$$;
