-- Stores the last error of the jobs in these spans. A job gets its first non-empty entry of messages, which is parallel
-- to job_ids, or else common_message, which may be empty. A job with neither is left unchanged.
-- is_retry: also counts a retry.
create or replace function pgbaton._record_errors(
    spans pgbaton.span[], job_ids bigint[] default null, messages text[] default null,
    common_message text default null, is_retry boolean default false
)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
begin
    insert into pgbaton.job_report as r (job_id, day, last_error, retry_count, last_retry_at)
    select
        s.id, s.day, pgbaton._truncate_text(coalesce(m.message, common_message), 1048576),
        is_retry::integer, case when is_retry then v_now end
    from (select generate_series(u.lo, u.hi) as id, u.day from unnest(spans) as u) as s
    left join pgbaton._first_messages(job_ids, messages) as m on m.id = s.id
    where coalesce(m.message, common_message) is not null
    on conflict on constraint job_report_pkey do update
    set last_error = excluded.last_error, snooze_message = null, retry_count = r.retry_count + excluded.retry_count,
        last_retry_at = coalesce(excluded.last_retry_at, r.last_retry_at);
end;
$$;
