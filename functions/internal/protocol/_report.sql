create or replace function pgbaton._report(outcomes jsonb, wakes boolean)
returns table (ordinal bigint, job_id bigint, verdict text, state pgbaton.job_state)
language plpgsql volatile
as $$
declare
    v_group record;
    v_spans pgbaton.span[];
begin
    for v_group in
        select g.*, count(*) over () > 1 as is_mixed, row_number() over () = 1 as is_first
        from pgbaton._outcome_groups(outcomes) as g
    loop
        if v_group.lease_token is null then
            perform pgbaton._check_token(v_group.lease_token);
        end if;
        if v_group.is_first and (v_group.is_mixed
            or v_group.outcome <> 'completed' and v_group.lease_token >= pgbaton._key_batch_tokens())
        then
            perform pgbaton._check_ids(array_agg(o.job_id)), pgbaton._lock_leased(
                array_remove(array_agg(o.job_id), null), array_agg(o.lease_token)
            )
            from jsonb_to_recordset(outcomes) as o (job_id bigint, lease_token bigint);
        end if;
        if v_group.outcome = 'completed' then
            v_spans := pgbaton._complete_batch(v_group.job_ids, v_group.lease_token, v_group.results, wakes);
        else
            v_spans := pgbaton._end_attempts(
                v_group.job_ids, v_group.lease_token, v_group.outcome, v_group.messages, v_group.stacks,
                v_group.retryable, v_group.run_in
            );
        end if;
        if v_spans is null
            or v_group.outcome = 'completed' and pgbaton._count_jobs(v_spans) = cardinality(v_group.job_ids)
        then
            return query
            select unnest(v_group.ordinals), unnest(v_group.job_ids), 'ok', 'completed'::pgbaton.job_state;
        else
            return query
            select v_group.ordinals[v.ordinal], v.job_id, v.verdict, case
                when v.verdict = 'ok' and v_group.outcome = 'completed' then 'completed'
                when v.verdict <> 'not_found' then pgbaton._state_of(v.job_id)
            end
            from pgbaton._verdicts(v_group.job_ids, v_spans, v_group.lease_token) as v;
        end if;
    end loop;
end;
$$;
comment on function pgbaton._report(jsonb, boolean) is
'Applies mixed outcomes, and returns the verdict and resulting state of each. wakes: false if the caller notifies the
workers that wait for a slot of a limited queue.';
