-- Records that a worker cannot run a job, and returns for how long workers have been reporting that. A gap between two
-- reports counts as one minute at most: it may be an outage, which also silenced the workers that can run the job.
create or replace function pgbaton._note_leftover(job_id bigint, at timestamptz)
returns interval
language plpgsql volatile
as $$
declare
    v_since timestamptz;
begin
    insert into pgbaton.upkeep_failure as u (name, failed_since, failed_at, code, message)
    values ('leftover ' || job_id, at, at, 'leftover', '')
    on conflict on constraint upkeep_failure_pkey do update
    set failed_since = u.failed_since + greatest(at - u.failed_at - interval '1 minute', '0'), failed_at = at
    returning u.failed_since into v_since;
    return at - v_since;
end;
$$;
