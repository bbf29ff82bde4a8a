-- Adds a checked request as job_id and returns that, or the id of the earlier job if it is skipped as a duplicate. The
-- caller adds its dependencies. Raises PB003, PB006 or 40001.
create or replace function pgbaton._add_request(
    queue pgbaton.queue, request pgbaton.enqueue_request, job_id bigint, expires_at timestamptz default null
)
returns bigint
language plpgsql volatile
as $$
declare
    v_earlier_id bigint;
    v_is_freed boolean := false;
begin
    if request.dedup_id is not null then
        v_earlier_id := pgbaton._take_dedup_id(
            queue, request.dedup_id, job_id, request.on_duplicate, request.lane_id
        );
        v_is_freed := v_earlier_id = 0;
        if v_earlier_id not in (job_id, 0) then
            return v_earlier_id;
        end if;
    end if;
    if queue.policy in ('short', 'stately', 'exclusive') then
        v_earlier_id := pgbaton._queued_job(queue, request.singleton_key);
        if v_earlier_id is not null and not pgbaton._expire_if_late(v_earlier_id) then
            if request.on_duplicate <> 'skip' then
                perform pgbaton._refuse_queued(queue, request.singleton_key, v_earlier_id);
            elsif v_is_freed then
                -- A job that is about to stop cannot stand for the new one.
                if (pgbaton._live_span(v_earlier_id)).state = 'cancelling' then
                    perform pgbaton._refuse_queued(queue, request.singleton_key, v_earlier_id);
                end if;
                perform pgbaton._release_dedup_ids(queue.id, array[request.dedup_id]);
            end if;
            delete from pgbaton.dedup as d where d.queue_id = queue.id and d.job_id = _add_request.job_id;
            return v_earlier_id;
        end if;
    end if;
    perform pgbaton._add_job(
        job_id, queue, request.lane_id, request.due_at, request.payload, request.singleton_key, request.options,
        expires_at, request.job_type, request.tags
    );
    if v_is_freed then
        perform pgbaton._record_dedup_jobs(queue.id, array[request.dedup_id], array[job_id]);
    end if;
    return job_id;
end;
$$;
