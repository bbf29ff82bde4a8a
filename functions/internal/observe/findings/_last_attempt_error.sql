-- Why the last attempt of a job did not complete it; null if that is not known.
create or replace function pgbaton._last_attempt_error(job_id bigint)
returns text
language plpgsql stable
as $$
begin
    return coalesce(
        (
            select a.reason from pgbaton.job_history as h
            cross join lateral (
                select n.reason from pgbaton.lost_attempt as n
                where n.job_id = _last_attempt_error.job_id and n.attempt = h.attempt
                offset 0
            ) as a
            where pgbaton._covers(h.lo, h.hi, _last_attempt_error.job_id)
            limit 1
        ),
        (
            select pgbaton._truncate_text(r.last_error, 1000) from pgbaton.job_report as r
            where r.job_id = _last_attempt_error.job_id
        )
    );
end;
$$;
