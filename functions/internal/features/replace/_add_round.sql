-- Adds as many of these validated requests as form a round, and returns their outcomes. A job that replaces an
-- unclaimed one inherits its position. Any other is added last, as it also is when the replaced job had another key in
-- a queue that is not standard. The caller has locked the dedup ids and keys, and records the parents that requests
-- name. earlier: as in _plan_round. Raises PB003, PB006, 22023 or 40001.
create or replace function pgbaton._add_round(
    queue pgbaton.queue, requests pgbaton.enqueue_request[], earlier integer, expires_ats timestamptz[],
    expires_ins interval[]
)
returns pgbaton.enqueue_outcome[]
language plpgsql volatile
as $$
declare
    v_plan record;
    v_kept_ids bigint[];
    v_old_ids bigint[];
    v_taken record;
    v_taken_ids bigint[] := '{}';
    v_have_parents boolean;
    v_spans pgbaton.span[];
    v_found record;
    v_outcomes pgbaton.enqueue_outcome[];
    v_job_id bigint;
    v_old_id bigint;
    v_old pgbaton.span;
    v_moved pgbaton.span;  -- replaced under another key; such a request is alone in its round
    -- These have an entry for each request, or are null.
    v_queued_ids bigint[];
    v_known_ids bigint[];
    v_job_ids bigint[];
    v_dedup_ids text[];
    v_inherited pgbaton.span[];
    v_last_ids bigint[];
begin
    loop
        v_plan := pgbaton._plan_round(queue, requests, earlier, v_kept_ids);
        v_queued_ids := v_plan.queued_ids;
        v_known_ids := v_plan.known_ids;
        v_old_ids := array_remove(v_queued_ids || v_known_ids, null);
        exit when v_old_ids = '{}';
        v_taken := pgbaton._take_unclaimed(v_old_ids);
        v_have_parents := v_taken.have_parents;
        v_taken_ids := v_taken.ids;
        v_spans := v_taken.spans;
        exit when array_remove(v_queued_ids, null) <@ v_taken_ids;
        -- A queued job was claimed. That frees the key under short and stately, but not under exclusive.
        perform pgbaton._insert_spans(v_spans);
        v_kept_ids := v_kept_ids || array(select unnest(v_queued_ids) except select unnest(v_taken_ids));
        v_taken_ids := '{}';
    end loop;
    v_outcomes := v_plan.outcomes;
    if cardinality(v_taken_ids) < cardinality(v_old_ids) or v_have_parents or queue.policy = 'stately' then
        for v_found in
            select * from pgbaton._find_predecessors(
                queue, requests[:cardinality(v_outcomes)], v_queued_ids, v_known_ids, v_taken_ids
            )
        loop
            requests[v_found.no].after := v_found.job_ids;
            if v_found.is_behind and (v_outcomes[v_found.no]).outcome = 'enqueued' then
                v_outcomes[v_found.no].outcome := 'behind';
            end if;
        end loop;
    end if;

    for v_no in 1 .. cardinality(v_outcomes) loop
        continue when (v_outcomes[v_no]).outcome not in ('enqueued', 'behind');
        v_job_id := pgbaton._next_job_id();
        v_job_ids[v_no] := v_job_id;
        v_dedup_ids[v_no] := (requests[v_no]).dedup_id;
        v_outcomes[v_no].job_id := v_job_id;
        foreach v_old_id in array array[v_queued_ids[v_no], v_known_ids[v_no]] loop
            continue when v_old_id is null;
            v_old := v_spans[array_position(v_taken_ids, v_old_id)];
            continue when v_old.lo is null;
            v_outcomes[v_no].outcome := 'replaced';
            if queue.policy = 'standard' or v_old.singleton_key = coalesce((requests[v_no]).singleton_key, '') then
                v_inherited[v_no] := v_old;
            else
                v_moved := v_old;
                perform pgbaton._archive_as_replaced(array[v_moved], array[v_job_id]);
            end if;
        end loop;
        if (v_inherited[v_no]).lo is null then
            v_last_ids[v_no] := v_job_id;
        end if;
    end loop;
    if v_inherited is not null then
        perform pgbaton._inherit_positions(queue, v_inherited, v_job_ids, requests, expires_ats, expires_ins);
    end if;
    if v_last_ids is not null then
        perform pgbaton._add_last(queue, v_last_ids, requests, expires_ats, expires_ins);
        if v_moved.lo is not null then
            perform pgbaton._finish_key_change(queue, v_moved, v_job_id);
        end if;
    end if;

    insert into pgbaton.dedup (queue_id, dedup_id, job_id, created_at)
    select queue.id, u.dedup_id, u.job_id, pgbaton._now()
    from (select unnest(v_dedup_ids) as dedup_id, unnest(v_job_ids) as job_id) as u
    where u.dedup_id is not null
    on conflict on constraint dedup_pkey do update
    set job_id = excluded.job_id, created_at = excluded.created_at;
    if array_remove(v_plan.freed_ids, null) <> '{}' then
        perform pgbaton._succeed_jobs(array_agg(u.freed_id), array_agg(v_job_ids[u.no]))
        from unnest(v_plan.freed_ids) with ordinality as u (freed_id, no)
        where u.freed_id is not null;
    end if;
    return v_outcomes;
end;
$$;
