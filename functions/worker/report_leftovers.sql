-- Reports which of the scheduled_jobs of a key the caller cannot run, and thereby that it can run the others. Call it
-- several times a minute while there are such jobs. Returns the ids of the jobs that this call removed from the key.
--
-- A job is removed once callers have reported it for the queue's lease plus two minutes, and none could run it. It must
-- also hold up a schedule of declare_schedule, not be running, and not be the job of a schedule that is still in use.
-- It becomes a dead letter that does not block its key, and the audit log records that. retry_job runs it again.
-- job_ids, error_messages: the jobs whose type or payload does not fit the caller's code, each with the reason.
-- singleton_key: as for scheduled_jobs.
-- job_types: those that the caller handles in the queue; null for all.
-- Raises PB001, PB009, 2202E, 22004 or 22023.
create or replace function pgbaton.report_leftovers(
    queue text, job_ids bigint[], error_messages text[], singleton_key text default null, job_types text[] default null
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
    -- A worker may be silent for a lease. The rest covers the time between its calls.
    v_patience constant interval := v_queue.lease + interval '2 minutes';
    v_job record;
    v_leftovers bigint[] := '{}';
    v_removed bigint[] := '{}';
    v_id bigint;
begin
    perform pgbaton._check_ids(job_ids), pgbaton._check_messages(error_messages);
    perform pgbaton._check_same_length('job_ids', cardinality(job_ids), 'error_messages', cardinality(error_messages));
    perform pgbaton._check_flat('job_types', array_ndims(job_types));
    -- In the order of the ids, so that concurrent reports do not deadlock.
    for v_job in
        select (s.job).id, (s.job).payload, (s.lane).job_type from pgbaton._scheduled_jobs(v_queue.id, v_key) as s
        order by (s.job).id
    loop
        if v_job.id <> all (job_ids) then
            delete from pgbaton.upkeep_failure as u where u.name = 'leftover ' || v_job.id;
        elsif pgbaton._note_leftover(v_job.id, v_now) >= v_patience then
            -- The workers of another schedule may be able to run it, and need not be callers of this function.
            perform from pgbaton.schedule as o
            where o.queue_id = v_queue.id and coalesce(o.singleton_key, '') = v_key and o.job_type = v_job.job_type
                and (o.payload = v_job.payload or o.job_type <> all (job_types))
                and (o.declared_at is null or o.declared_at > v_now - v_patience);
            if not found then
                v_leftovers := v_leftovers || v_job.id;
            end if;
        end if;
    end loop;
    loop
        v_id := pgbaton._blocking_job(v_queue.id, v_key, v_leftovers, v_now);
        exit when v_id is null;
        v_leftovers := array_remove(v_leftovers, v_id);
        if pgbaton._fail_leftover(v_queue, v_key, v_id, (error_messages[:])[array_position(job_ids[:], v_id)]) then
            delete from pgbaton.upkeep_failure as u where u.name = 'leftover ' || v_id;
            v_removed := v_removed || v_id;
        end if;
    end loop;
    return v_removed;
end;
$$;
