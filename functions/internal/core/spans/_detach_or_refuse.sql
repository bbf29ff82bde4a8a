-- Detaches one job as _detach_jobs does, or raises why it cannot: PB002, PB003, PB004 or 22004.
-- call: the public function to name in the error. action: the grant that an unfenced call needs on the job's queue.
create or replace function pgbaton._detach_or_refuse(
    job_id bigint, states pgbaton.job_state[], call text, lease_token bigint default null,
    is_fenced boolean default true, action text default 'work'
)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_spans pgbaton.span[] := '{}';
begin
    if job_id is not null and is_fenced then
        v_spans := pgbaton._detach_jobs(array[job_id], states, true, lease_token);
    elsif job_id is not null then
        v_spans := pgbaton._detach_jobs(pgbaton._granted_ids(array[job_id], action), states);
    end if;
    if cardinality(v_spans) = 0 then
        perform pgbaton._raise_refusal(job_id, call, is_fenced, lease_token, action);
    end if;
    return v_spans;
end;
$$;
