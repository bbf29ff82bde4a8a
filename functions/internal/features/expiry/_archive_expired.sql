-- Ends and counts detached spans that are past their deadline: as stopped if a handler may have run, otherwise as
-- unscheduled. They keep no claim, so that statistics do not take their wait for a run time.
create or replace function pgbaton._archive_expired(spans pgbaton.span[])
returns void
language plpgsql volatile
as $$
declare
    v_span pgbaton.span;
    v_group record;
    v_unclaimed pgbaton.span[];
begin
    foreach v_span in array spans loop
        v_span.claimed_at := null;
        v_span.worker_id := null;
        v_unclaimed := array_append(v_unclaimed, v_span);
    end loop;
    for v_group in
        select array_agg(s::pgbaton.span) as spans, case
            when s.attempt = 0 and num_nonnulls(s.extra_attempts, s.started_at) = 0 then 'unscheduled' else 'stopped'
        end::pgbaton.job_state as state
        from unnest(v_unclaimed) as s
        group by 2
    loop
        perform pgbaton._archive(v_group.spans, v_group.state, 'expired');
        if v_group.state = 'stopped' then
            -- For take_expired_retries. Only the holder of a job's span writes its row, so this waits at most for
            -- maintenance to delete an old announcement.
            insert into pgbaton.expired_retry (expired_at, job_id, queue_id, lane_id, has_expired)
            select pgbaton._now(), generate_series(s.lo, s.hi), s.queue_id, s.lane_id, true
            from unnest(v_group.spans) as s
            on conflict on constraint expired_retry_pkey do update
            set expired_at = excluded.expired_at, lane_id = excluded.lane_id, has_expired = true;
            -- Names no job: the caller may be restricted to other queues.
            raise notice using errcode = '01B05', message = 'a job expired after an attempt';
        end if;
    end loop;
    insert into pgbaton.expiry_count (expired_at, job_id, jobs, queue_id)
    select pgbaton._now(), max(s.hi), sum(s.hi - s.lo + 1), s.queue_id from unnest(spans) as s group by s.queue_id;
end;
$$;
