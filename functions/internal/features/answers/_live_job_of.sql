-- The job of an answer that is not recorded yet; null if it is recorded, or only reserved.
create or replace function pgbaton._live_job_of(answer pgbaton.answer)
returns bigint
language plpgsql stable
as $$
begin
    return (
        select d.job_id from pgbaton.dedup as d
        where answer.state is null and d.queue_id = answer.queue_id and d.dedup_id = answer.dedup_id
    );
end;
$$;
