-- The cohort for which an idle worker waits: null for any, 0 for none, and -1 if it may claim no job at all. While a
-- solo job waits, a busy worker gets 0, since it would otherwise poll without pause for a job that it is refused.
create or replace function pgbaton._awaited_cohort(worker_id text)
returns bigint
language plpgsql volatile
as $$
begin
    if pgbaton._has_solo_jobs() then
        if pgbaton._solo_limit(worker_id) = 0 then
            return -1;
        elsif exists (
            select from pgbaton.suspect_job as j
            where j.worker_id is not null and case
                when j.wait_until > pgbaton._now() then (pgbaton._live_span(j.job_id)).state = 'unknown_retry'
            end
        ) and pgbaton._holds_jobs(worker_id) then
            return coalesce(pgbaton._held_cohort(worker_id), 0);
        end if;
    end if;
    return pgbaton._held_cohort(worker_id);
end;
$$;
