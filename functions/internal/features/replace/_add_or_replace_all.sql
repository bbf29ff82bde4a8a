-- Adds validated requests, some of which may replace earlier jobs, as if one by one, and returns their outcomes. A
-- dedup id ends up with the last job that was added under it.
-- Raises PB002, PB006 (also for a duplicate of other work, or one whose on_duplicate is error), 22023 or 40001.
create or replace function pgbaton._add_or_replace_all(
    queue pgbaton.queue, requests pgbaton.enqueue_request[], expires_ats timestamptz[] default null,
    expires_ins interval[] default null
)
returns pgbaton.enqueue_outcome[]
language plpgsql volatile
as $$
declare
    v_max_size constant integer := 256;
    v_size integer := v_max_size;
    v_keys text[];
    v_dedup_ids text[];
    v_on_duplicates text[];
    v_are_new boolean;  -- no dedup id existed, and none is repeated
    v_has_parents boolean := false;
    v_request pgbaton.enqueue_request;
    v_round pgbaton.enqueue_request[];
    v_round_ids text[];
    v_expires_ats timestamptz[];
    v_expires_ins interval[];
    v_added pgbaton.enqueue_outcome[];
    v_outcome pgbaton.enqueue_outcome;
    v_outcomes pgbaton.enqueue_outcome[] := '{}';
begin
    foreach v_request in array requests loop
        v_keys := array_append(v_keys, v_request.singleton_key);
        v_dedup_ids := array_append(v_dedup_ids, v_request.dedup_id);
        v_on_duplicates := array_append(v_on_duplicates, v_request.on_duplicate);
        v_has_parents := v_has_parents or v_request.after is not null;
    end loop;
    v_are_new := cardinality(pgbaton._reserve_dedup_ids(queue.id, v_dedup_ids, v_on_duplicates))
        = cardinality(array_remove(v_dedup_ids, null));
    perform pgbaton._lock_replaceable(queue, v_keys, case when not v_are_new then v_dedup_ids end, v_on_duplicates);
    while cardinality(v_outcomes) < cardinality(requests) loop
        v_round := null;
        v_round_ids := null;
        -- Not a slice, which would copy the whole array.
        for v_no in cardinality(v_outcomes) + 1 .. least(cardinality(v_outcomes) + v_size, cardinality(requests)) loop
            exit when not v_are_new and v_dedup_ids[v_no] = any (v_round_ids);
            v_round_ids := array_append(v_round_ids, v_dedup_ids[v_no]);
            v_round := array_append(v_round, requests[v_no]);
            v_expires_ats[cardinality(v_round)] := expires_ats[v_no];
            v_expires_ins[cardinality(v_round)] := expires_ins[v_no];
        end loop;
        v_added := pgbaton._add_round(
            queue, v_round, case when cardinality(requests) > 1 then cardinality(v_outcomes) end, v_expires_ats,
            v_expires_ins
        );
        foreach v_outcome in array v_added loop
            v_outcomes := array_append(v_outcomes, v_outcome);
        end loop;
        if v_has_parents then
            perform pgbaton._add_request_waits(queue.id, v_round[:cardinality(v_added)], v_outcomes);
        end if;
        -- So that the requests that a round reads but leaves cost no more than those that it adds.
        v_size := least(
            2 * case when cardinality(v_added) < cardinality(v_round) then cardinality(v_added) else v_size end,
            v_max_size
        );
    end loop;
    if queue.policy in ('short', 'stately', 'exclusive') then
        perform pgbaton._release_dedup_ids(queue.id, v_dedup_ids);
    end if;
    return v_outcomes;
end;
$$;
