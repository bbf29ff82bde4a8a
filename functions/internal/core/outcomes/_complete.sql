-- The general path for completing jobs; results is null or parallel to job_ids. Returns the completed spans. wakes: see
-- _release_capacity. Raises PB011.
create or replace function pgbaton._complete(
    job_ids bigint[], lease_token bigint, results jsonb[], wakes boolean default true
)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_is_partial boolean;
    v_spans pgbaton.span[];
    v_late pgbaton.span[];
begin
    if lease_token >= pgbaton._first_key_batch_token() and pgbaton._has_key_batches(lease_token) then
        v_spans := pgbaton._advance_key_batches(job_ids, lease_token);
    end if;
    v_is_partial := v_spans is null or pgbaton._count_jobs(v_spans) < cardinality(job_ids);
    if v_is_partial then
        v_spans := v_spans || pgbaton._detach_jobs(
            job_ids, array['active', 'cancelling', 'unknown_retry']::pgbaton.job_state[], true, lease_token,
            is_one_by_one => cardinality(job_ids) = 1
        );
    end if;
    if results is not null then
        perform pgbaton._store_results(v_spans, job_ids, results);
    end if;
    perform pgbaton._archive(v_spans, 'completed', wakes => wakes);
    if v_is_partial and pgbaton._count_jobs(v_spans) < cardinality(job_ids) then
        v_late := pgbaton._complete_late(job_ids, lease_token);
        if v_late <> '{}' then
            perform pgbaton._store_results(v_late, job_ids, results);
            perform pgbaton._record_answers(array(select s.lo from unnest(v_late) as s));
        end if;
        v_spans := v_spans || v_late;
    end if;
    return v_spans;
end;
$$;
