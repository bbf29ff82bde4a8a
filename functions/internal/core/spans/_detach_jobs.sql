-- Removes jobs from the live spans and returns them as spans of their own. The caller must insert these again, archive
-- them or erase them. Jobs that are not returned are unchanged.
-- states, is_fenced, lease_token: which jobs qualify; see _is_detachable. A fenced call also checks the caller's
-- grants.
-- is_one_by_one: splits the rest of a span into one span for each job, so that sessions that finish them concurrently
-- do not wait for each other. It has no effect when the fast path applies.
create or replace function pgbaton._detach_jobs(
    job_ids bigint[], states pgbaton.job_state[], is_fenced boolean default false, lease_token bigint default null,
    is_one_by_one boolean default false
)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_allowed constant integer[] := case
        when is_fenced then pgbaton._allowed_queues('work')
    end;
    v_first pgbaton.span;
    v_all pgbaton.span[];
begin
    if cardinality(job_ids) = 1 and job_ids[1] > 0 then
        v_first := pgbaton._detach_first(job_ids[1], states, is_fenced, lease_token, v_allowed);
        if v_first.lo is not null then
            return array[v_first];
        end if;
        return pgbaton._detach_or_retry(job_ids, states, is_fenced, lease_token, v_allowed, is_one_by_one);
    end if;
    loop
        begin
            v_all := pgbaton._detach_or_retry(job_ids, states, is_fenced, lease_token, v_allowed, is_one_by_one);
            exit;
        exception when sqlstate 'PB000' then
            continue;  -- the rollback has released the locks
        end;
    end loop;
    return v_all;
end;
$$;
