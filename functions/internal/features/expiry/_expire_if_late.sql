-- Expires a job that takes its key's only place, if it is past its deadline. Returns whether the place is now free.
-- It leaves a job that waits for others, since the caller may have yet to record them.
create or replace function pgbaton._expire_if_late(job_id bigint)
returns boolean
language plpgsql volatile
as $$
begin
    perform from pgbaton.job as j where j.id = job_id and j.expires_at <= pgbaton._now();
    if not found then
        return false;
    elsif pgbaton._waits_for_parents((pgbaton._live_span(job_id)).run_at) then
        return false;
    end if;
    return pgbaton._expire_unclaimed(array[job_id]) > 0;
end;
$$;
