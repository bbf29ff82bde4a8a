-- The last job in the chain of replacements that starts at this job; the job itself if it was not replaced.
create or replace function pgbaton._replacement_of(job_id bigint)
returns bigint
language plpgsql stable
as $$
declare
    v_next_id bigint;
begin
    loop
        select (r.result ->> 'replaced_by')::bigint into v_next_id
        from pgbaton.job_history as h
        cross join lateral (
            select n.result from pgbaton.job_report as n where n.job_id = _replacement_of.job_id offset 0
        ) as r
        where pgbaton._covers(h.lo, h.hi, _replacement_of.job_id) and h.resolution is not distinct from 'replaced'
        limit 1;
        exit when v_next_id is null;
        job_id := v_next_id;
    end loop;
    return job_id;
end;
$$;
