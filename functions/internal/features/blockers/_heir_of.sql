-- The last job in the chain of replacements and requeued copies that starts at this job; the job itself if it has none.
create or replace function pgbaton._heir_of(job_id bigint)
returns bigint
language plpgsql stable
as $$
declare
    v_copy_id bigint;
begin
    loop
        job_id := pgbaton._replacement_of(job_id);
        select r.superseded_by into v_copy_id
        from pgbaton.job_history as h
        cross join lateral (
            select n.superseded_by from pgbaton.job_report as n where n.job_id = _heir_of.job_id offset 0
        ) as r
        where pgbaton._covers(h.lo, h.hi, _heir_of.job_id) and h.resolution is not distinct from 'requeued'
        limit 1;
        exit when v_copy_id is null;
        job_id := v_copy_id;
    end loop;
    return job_id;
end;
$$;
