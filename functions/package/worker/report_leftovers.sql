-- Reports which of the scheduled_jobs of a key a worker cannot run. Call it at startup, and at least once a minute
-- while the key has such jobs. Returns the ids of the jobs that this call removed from the key.
--
-- A job is removed when every worker that has reported for the key names it. A worker no longer counts 15 seconds after
-- unregister_worker, or when it has sent no heartbeat for the queue's lease plus two minutes. The job must also hold up
-- a schedule of declare_schedule, not be running, and not be the job of a schedule that is still in use. It becomes a
-- dead letter that does not block its key, and the audit log records that. retry_job runs it again.
-- A job of a type that the caller lacks stays while another worker names that type in its worker_heartbeat.
-- A job stays for a minute after retry_with_payload, so that all workers can check its new payload.
-- worker_id: the worker's name, as in its heartbeats.
-- job_ids: the jobs whose type or payload does not fit the caller's code. It can run all others.
-- error_messages: the reason for each; not empty.
-- singleton_key: that of the task; null for none.
-- job_types: those that the caller handles in the queue; null for all.
-- Raises PB001, PB003, PB009, 2202E, 22004 or 22023.
create or replace function pgbaton.report_leftovers(
    worker_id text, queue text, job_ids bigint[], error_messages text[], singleton_key text default null,
    job_types text[] default null
)
returns bigint[]
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._lock_queue_shared(queue, 'work');
    v_key constant text := coalesce(singleton_key, '');
    v_now constant timestamptz := pgbaton._now();
    v_report pgbaton.leftover_report;
    v_leftovers bigint[];
    v_removed bigint[] := '{}';
    v_id bigint;
begin
    perform pgbaton._authorize_worker(worker_id), pgbaton._check_ids(job_ids);
    perform pgbaton._check_messages(error_messages);
    perform pgbaton._check_same_length('job_ids', cardinality(job_ids), 'error_messages', cardinality(error_messages));
    perform pgbaton._check_flat('job_types', array_ndims(job_types));
    perform pgbaton._check_key(v_queue, singleton_key);
    v_report := pgbaton._store_leftover_report(v_queue.id, v_key, worker_id, job_ids, v_now);
    v_leftovers := array(
        select (s.job).id from pgbaton._scheduled_jobs(v_queue.id, v_key) as s
        where (s.job).id = any (job_ids)
            and pgbaton._is_leftover(v_report, s.job, (s.lane).job_type, job_types, v_queue.lease)
    );
    loop
        v_id := pgbaton._blocking_job(v_queue.id, v_key, v_leftovers, v_now);
        exit when v_id is null;
        v_leftovers := array_remove(v_leftovers, v_id);
        if pgbaton._fail_leftover(v_queue, v_key, v_id, (error_messages[:])[array_position(job_ids[:], v_id)]) then
            v_removed := v_removed || v_id;
        end if;
    end loop;
    return v_removed;
end;
$$;
