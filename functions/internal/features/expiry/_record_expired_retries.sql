-- Records jobs that have expired after an attempt, for take_expired_retries and expiry_causes. Only the holder of a
-- job's span writes its row, so this waits at most for maintenance to delete an old announcement.
create or replace function pgbaton._record_expired_retries(spans pgbaton.span[])
returns void
language plpgsql volatile
as $$
begin
    insert into pgbaton.expired_retry as r (expired_at, job_id, queue_id, lane_id, has_expired)
    select pgbaton._now(), generate_series(s.lo, s.hi), s.queue_id, s.lane_id, true from unnest(spans) as s
    on conflict on constraint expired_retry_pkey do update
    set expired_at = excluded.expired_at, lane_id = excluded.lane_id, has_expired = true;
    -- Names no job: the caller may be restricted to other queues.
    raise notice using errcode = '01B05', message = 'a job expired after an attempt';
end;
$$;
