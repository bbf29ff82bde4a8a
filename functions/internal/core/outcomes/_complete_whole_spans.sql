-- Fast path for a worker that completes what it claimed: completes the spans under this token whose jobs are all among
-- the ids. If the ids are not consecutive it takes only single-job spans, which includes all jobs with keys. Returns
-- those spans, or null if there are none. wakes: see _release_capacity. results: null, or parallel to job_ids.
create or replace function pgbaton._complete_whole_spans(
    job_ids bigint[], lease_token bigint, wakes boolean, results jsonb[] default null
)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_first constant bigint := job_ids[1];
    v_last constant bigint := job_ids[cardinality(job_ids)];
    v_is_run constant boolean := case
        when v_first < 1 or v_last < v_first then false
        when v_last - v_first + 1 = cardinality(job_ids) then job_ids = array(select generate_series(v_first, v_last))
        else false
    end;
    v_states constant pgbaton.job_state[] := array['active', 'cancelling']::pgbaton.job_state[];
    v_spans pgbaton.span[];
begin
    -- Checked before locking, so that a queue-restricted caller cannot block other queues' jobs.
    if pgbaton._allowed_queues('work') is not null
        or lease_token >= pgbaton._first_key_batch_token() and pgbaton._has_key_batches(lease_token)
    then
        return null;
    end if;
    -- Both statements use the primary key, which locks in id order; the token index would read all spans of the claim.
    -- They are separate because a range and a list of ids need different plans.
    if v_is_run then
        with removed as (
            delete from pgbaton.leased_span as s
            where s.lo between v_first and v_last and s.hi <= v_last
                and s.lease_token is not distinct from _complete_whole_spans.lease_token
            returning s.*
        )
        select array_agg(r::pgbaton.span) into v_spans from removed as r;
    else
        with removed as (
            delete from pgbaton.leased_span as s
            where s.lo = any (job_ids) and s.hi = s.lo
                and s.lease_token is not distinct from _complete_whole_spans.lease_token
            returning s.*
        )
        select array_agg(r::pgbaton.span) into v_spans from removed as r;
    end if;
    -- Running jobs of FIFO queues and other policies are in span itself, and have one span each.
    if v_spans is null then
        v_spans := pgbaton._complete_fifo(job_ids, array[lease_token], results);
        if v_spans is not null then
            return v_spans;
        end if;
        with removed as (
            delete from only pgbaton.span as s
            where s.lo = any (job_ids) and s.hi = s.lo
                and s.lease_token is not distinct from _complete_whole_spans.lease_token and s.state = any (v_states)
            returning s.*
        )
        select array_agg(r::pgbaton.span) into v_spans from removed as r;
    end if;
    if v_spans is not null then
        if results is not null then
            perform pgbaton._store_results(v_spans, job_ids, results);
        end if;
        perform pgbaton._archive(v_spans, 'completed', wakes => wakes);
    end if;
    return v_spans;
end;
$$;
