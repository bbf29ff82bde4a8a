-- Adds validated requests, some of which may replace earlier jobs, one by one in input order, and returns their
-- outcomes. A dedup id ends up with the last job that was added under it. Dependencies are added job by job, because a
-- later request may replace a parent or a child.
-- Raises PB002, PB006 (also for a duplicate of other work, or one whose on_duplicate is error), 22023 or 40001.
create or replace function pgbaton._add_or_replace_all(
    queue pgbaton.queue, requests pgbaton.enqueue_request[], expires_ats timestamptz[] default null,
    expires_ins interval[] default null
)
returns pgbaton.enqueue_outcome[]
language plpgsql volatile
as $$
declare
    v_keys text[];
    v_dedup_ids text[];
    v_on_duplicates text[];
    v_request pgbaton.enqueue_request;
    v_known_id bigint;
    v_freed_id bigint;
    v_replaces boolean;
    v_outcome pgbaton.enqueue_outcome;
    v_outcomes pgbaton.enqueue_outcome[];
begin
    foreach v_request in array requests loop
        v_keys := array_append(v_keys, v_request.singleton_key);
        v_dedup_ids := array_append(v_dedup_ids, v_request.dedup_id);
        v_on_duplicates := array_append(v_on_duplicates, v_request.on_duplicate);
    end loop;
    perform pgbaton._reserve_dedup_ids(queue.id, v_dedup_ids, v_on_duplicates);
    perform pgbaton._lock_replaceable(queue, v_keys, v_dedup_ids, v_on_duplicates);
    for v_ordinal in 1 .. cardinality(requests) loop
        v_request := requests[v_ordinal];
        select nullif(d.job_id, 0) into v_known_id from pgbaton.dedup as d
        where d.queue_id = queue.id and d.dedup_id = v_request.dedup_id;
        v_replaces := v_request.on_duplicate is not distinct from 'replace';
        v_freed_id := null;
        if v_known_id is null then
            null;
        elsif exists (select from pgbaton._other_work(queue.id, v_request.dedup_id, v_request.lane_id, v_replaces)) then
            if not pgbaton._frees_dedup_id(v_known_id) then
                perform pgbaton._refuse_other_work(
                    queue, v_request.dedup_id, v_request.lane_id,
                    case when cardinality(requests) > 1 then v_ordinal end, v_replaces
                );
            end if;
            v_known_id := null;
        -- A replacement needs even a cancelled job: that, or what it waited for, may still be running.
        elsif not v_replaces and pgbaton._frees_dedup_id(v_known_id) then
            v_freed_id := v_known_id;
            v_known_id := null;
        end if;
        if v_known_id is not null and v_request.on_duplicate = 'error' then
            perform pgbaton._refuse_duplicate(queue, v_request.dedup_id);
        elsif v_known_id is not null and not v_replaces then
            v_outcome := row(v_ordinal, v_known_id, 'duplicate');
        else
            select v_ordinal, p.job_id, p.outcome into v_outcome
            from pgbaton._add_or_replace(
                queue, v_request, v_known_id, expires_ats[v_ordinal], expires_ins[v_ordinal]
            ) as p;
        end if;
        if v_outcome.job_id <> coalesce(v_known_id, 0) and v_request.dedup_id is not null then
            insert into pgbaton.dedup (queue_id, dedup_id, job_id, created_at)
            values (queue.id, v_request.dedup_id, v_outcome.job_id, pgbaton._now())
            on conflict on constraint dedup_pkey do update
            set job_id = excluded.job_id, created_at = excluded.created_at;
            if v_freed_id is not null then
                perform pgbaton._succeed_jobs(array[v_freed_id], array[v_outcome.job_id]);
            end if;
        end if;
        v_outcomes := array_append(v_outcomes, v_outcome);
        if v_outcome.outcome = 'enqueued' and v_request.after is not null then
            perform pgbaton._add_request_waits(queue.id, array[v_request], v_outcomes);
        end if;
    end loop;
    perform pgbaton._release_dedup_ids(queue.id, v_dedup_ids);
    return v_outcomes;
end;
$$;
