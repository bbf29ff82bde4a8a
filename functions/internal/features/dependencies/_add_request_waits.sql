-- Records the dependencies of jobs of an enqueue_jobs call. requests: the last ones that have outcomes.
-- outcomes: those of the call so far, through which it resolves after_ordinals. Raises PB002, PB006 or 40001.
create or replace function pgbaton._add_request_waits(
    queue_id integer, requests pgbaton.enqueue_request[], outcomes pgbaton.enqueue_outcome[]
)
returns void
language plpgsql volatile
as $$
declare
    v_ordinal integer := cardinality(outcomes) - cardinality(requests);
    v_request pgbaton.enqueue_request;
    v_parent integer;
    v_parent_ids bigint[];
    v_ordinals bigint[];
    v_child_ids bigint[];
    v_waits jsonb[];
    v_heir_ids bigint[];  -- the children that may have taken over a freed dedup id
begin
    foreach v_request in array requests loop
        v_ordinal := v_ordinal + 1;
        continue when (outcomes[v_ordinal]).outcome = 'duplicate' or (outcomes[v_ordinal]).job_id is null;
        v_parent_ids := v_request.after;
        foreach v_parent in array coalesce(v_request.after_ordinals, '{}') loop
            if (outcomes[v_parent]).job_id is null then
                raise exception using
                    errcode = 'PB006',
                    message = format(
                        'job %s waits for job %s of the same call, which was %s', v_ordinal, v_parent,
                        (outcomes[v_parent]).outcome
                    ),
                    hint = 'Nothing was enqueued. Omit both jobs, or wait until the key is free.';
            end if;
            v_parent_ids := array_append(v_parent_ids, (outcomes[v_parent]).job_id);
        end loop;
        if cardinality(v_parent_ids) > 1 and v_request.after_ordinals is not null then
            v_parent_ids := pgbaton._check_after(v_parent_ids, v_request.on_failed);  -- drops repeated ids
        end if;
        v_ordinals := array_append(v_ordinals, v_ordinal);
        v_child_ids := array_append(v_child_ids, (outcomes[v_ordinal]).job_id);
        v_waits := array_append(v_waits, pgbaton._make_wait(v_parent_ids, v_request.on_failed, v_request.run_at));
        if v_request.after is not null and v_request.dedup_id is not null then
            v_heir_ids := array_append(v_heir_ids, (outcomes[v_ordinal]).job_id);
        end if;
    end loop;
    perform pgbaton._add_waits(queue_id, v_child_ids, v_waits, v_ordinals);
    if v_heir_ids is not null then
        perform pgbaton._refuse_inherited_cycle(v_heir_ids);
    end if;
end;
$$;
