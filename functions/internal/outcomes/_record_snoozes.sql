-- Counts a snooze for the jobs of these detached spans. The count starts again with each new attempt.
create or replace function pgbaton._record_snoozes(spans pgbaton.span[])
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
begin
    insert into pgbaton.job_report as r (job_id, day, snooze_attempt, snooze_count, snoozed_since)
    select generate_series(s.lo, s.hi), s.day, s.attempt, 1, v_now from unnest(spans) as s
    on conflict on constraint job_report_pkey do update
    set snooze_attempt = excluded.snooze_attempt,
        snooze_count = case when r.snooze_attempt = excluded.snooze_attempt then r.snooze_count + 1 else 1 end,
        snoozed_since = case
            when r.snooze_attempt = excluded.snooze_attempt then least(r.snoozed_since, v_now) else v_now
        end;
end;
$$;
