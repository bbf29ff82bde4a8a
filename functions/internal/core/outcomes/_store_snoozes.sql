-- Counts a snooze for the jobs of these detached spans. The count starts again with each new attempt.
-- messages: parallel to job_ids. A job gets its first non-empty entry, and without one keeps its earlier message.
create or replace function pgbaton._store_snoozes(spans pgbaton.span[], job_ids bigint[], messages text[])
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
begin
    insert into pgbaton.job_report as r (job_id, day, snooze_attempt, snooze_count, snoozed_since, snooze_message)
    select s.id, s.day, s.attempt, 1, v_now, pgbaton._truncate_text(m.message, 1048576)
    from (select generate_series(u.lo, u.hi) as id, u.day, u.attempt from unnest(spans) as u) as s
    left join pgbaton._first_messages(job_ids, messages) as m on m.id = s.id
    on conflict on constraint job_report_pkey do update
    set snooze_attempt = excluded.snooze_attempt,
        snooze_count = case when r.snooze_attempt = excluded.snooze_attempt then r.snooze_count + 1 else 1 end,
        snoozed_since = case
            when r.snooze_attempt = excluded.snooze_attempt then least(r.snoozed_since, v_now) else v_now
        end,
        snooze_message = coalesce(excluded.snooze_message, r.snooze_message);
end;
$$;
