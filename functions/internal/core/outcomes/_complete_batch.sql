-- Completes jobs, by a fast path where one applies. Returns null if a fast path completed them all, otherwise the
-- completed spans, for _verdicts. wakes: see _release_capacity. Raises 22004, 2202E or PB011.
create or replace function pgbaton._complete_batch(
    job_ids bigint[], lease_token bigint, results jsonb[], wakes boolean default true
)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_spans pgbaton.span[];
    v_left bigint[];
begin
    -- Skipping the checks for plainly valid arguments saves a statement.
    if (array_ndims(job_ids) = 1 and array_position(job_ids, null) is null
        and (results is null or array_dims(results) = array_dims(job_ids))) is not true
    then
        perform
            pgbaton._check_ids(job_ids),
            pgbaton._check_same_length('job_ids', cardinality(job_ids), 'results', cardinality(results));
        results := case when results is not null then array(select unnest(results)) end;  -- flat, and indexed from 1
    end if;
    if lease_token is not null and cardinality(job_ids) = 1 then
        if pgbaton._complete_one_job(job_ids[1], lease_token, wakes, false, results[1]) then
            return null;
        end if;
    elsif lease_token is not null and cardinality(job_ids) > 1 then
        begin
            v_spans := pgbaton._complete_whole_spans(job_ids, lease_token, wakes, results);
            if pgbaton._count_jobs(v_spans) = cardinality(job_ids) then
                return null;
            elsif v_spans is not null then
                v_left := pgbaton._ids_outside(job_ids, v_spans);
                -- Waiting for further spans now would break the lock order, so roll back and take the general path.
                if not pgbaton._try_lock_spans(v_left) then
                    raise exception using errcode = 'PB000', message = 'another job of this call is locked';
                end if;
                if results is not null then
                    results := array(
                        select u.result from unnest(job_ids, results) as u (id, result)
                        where (u.id in (select unnest(v_left))) is true
                    );
                end if;
                job_ids := v_left;
            end if;
        exception when sqlstate 'PB000' then
            v_spans := null;
        end;
    end if;
    return v_spans || pgbaton._complete(job_ids, lease_token, results, wakes);
end;
$$;
