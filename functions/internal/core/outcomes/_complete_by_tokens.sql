-- Fast path for completions from any number of claims. Returns the jobs that it leaves as outcomes for
-- _report_outcomes, which then need not wait for their locks, nor for those of outcomes. Raises 22004, 2202E or PB011.
-- is_idle: see _complete_one_job. results: null, or parallel to job_ids and indexed from 1.
create or replace function pgbaton._complete_by_tokens(
    job_ids bigint[], lease_tokens bigint[], outcomes jsonb, wakes boolean, is_idle boolean default false,
    results jsonb[] default null
)
returns jsonb
language plpgsql volatile
as $$
declare
    v_ids bigint[];
    v_tokens bigint[] := lease_tokens;
    v_results jsonb[] := results;
    v_spans pgbaton.span[];
    v_is_partial boolean;
    v_done pgbaton.span[];
    v_left bigint[] := job_ids;
begin
    if (array_ndims(job_ids) = 1 and array_dims(job_ids) = array_dims(lease_tokens)
        and array_position(job_ids || lease_tokens, null) is null) is not true
    then
        perform
            pgbaton._check_ids(job_ids), pgbaton._check_flat('completed_tokens', array_ndims(lease_tokens)),
            pgbaton._check_same_length(
                'completed_ids', cardinality(job_ids), 'completed_tokens', coalesce(cardinality(lease_tokens), 0)
            );
        lease_tokens := array(select unnest(lease_tokens));
    else
        if is_idle and array_dims(job_ids) = '[1:1]' and outcomes = '[]' then
            if pgbaton._complete_one_job(job_ids[1], lease_tokens[1], wakes, true, results[1]) then
                return outcomes;
            end if;
        end if;
        v_ids := job_ids;
        for v_index in 1 .. cardinality(job_ids) loop  -- a Worker sends them sorted, and this is cheaper than to sort
            continue when job_ids[v_index] > coalesce(job_ids[v_index - 1], 0);
            select array_agg(c.id), array_agg(c.token), array_agg(c.result) filter (where results is not null)
            into v_ids, v_tokens, v_results
            from (
                select distinct on (1) unnest(job_ids) as id, unnest(lease_tokens) as token, unnest(results) as result
                order by 1
            ) as c;
            exit;
        end loop;
    end if;
    if cardinality(v_ids) = cardinality(job_ids) and pgbaton._first_key_batch_token() > all (v_tokens)
        and pgbaton._allowed_queues('work') is null
    then
        begin
            -- Spans whose first job is named, and no job with another token, locked in the order of the primary key.
            with removed as (
                delete from pgbaton.leased_span as s
                where s.lo = any (v_ids)
                    and s.lease_token = all (v_tokens[width_bucket(s.lo, v_ids) : width_bucket(s.hi, v_ids)])
                returning s.*
            )
            select
                array_agg(r::pgbaton.span),
                bool_or(v_ids[width_bucket(r.lo, v_ids) + (r.hi - r.lo)] is distinct from r.hi)
            into v_spans, v_is_partial
            from removed as r;
            if v_is_partial then
                v_spans := pgbaton._take_from_spans(v_spans, v_ids);
            end if;
            v_done := coalesce(v_spans, pgbaton._complete_fifo(v_ids, v_tokens, v_results));
            if v_done is not null then
                v_left := case
                    when pgbaton._count_jobs(v_done) < cardinality(v_ids) then pgbaton._ids_outside(v_ids, v_done)
                    else '{}'
                end;
                -- Waiting for further spans now would break the lock order.
                if v_left <> '{}' or outcomes <> '[]' then
                    if not pgbaton._try_lock_spans(
                        v_left || array(select unnest(g.job_ids) from pgbaton._outcome_groups(outcomes) as g)
                    ) then
                        raise exception using errcode = 'PB000', message = 'another job of this call is locked';
                    end if;
                end if;
            end if;
            if v_spans is not null then
                if results is not null then
                    perform pgbaton._store_results(v_spans, v_ids, v_results);
                end if;
                perform pgbaton._archive(v_spans, 'completed', wakes => wakes);
            end if;
        exception when sqlstate 'PB000' then
            v_left := job_ids;
        end;
    end if;
    if v_left = '{}' then
        return jsonb '[]';
    end if;
    return (
        select jsonb_agg(jsonb_build_object('job_id', u.id, 'lease_token', u.token, 'result', u.result))
        from unnest(job_ids, lease_tokens, results) as u (id, token, result)
        where (u.id in (select unnest(v_left))) is true
    );
end;
$$;
