-- Stores the progress of outcomes that were applied with these verdicts and states, so their jobs are locked.
-- A handler may have completed its own job. History keeps no token, so claimed_at identifies that attempt.
create or replace function pgbaton._store_progress(outcomes jsonb, verdicts text[], states pgbaton.job_state[])
returns void
language plpgsql volatile
as $$
begin
    insert into pgbaton.job_report as r (job_id, day, progress, current_stage, events_count)
    select distinct on (o.job_id)
        o.job_id, j.day, o.progress, pgbaton._truncate_text(o.current_stage, 4096), o.events_count
    from rows from (
        jsonb_to_recordset(outcomes) as (
            job_id bigint, progress integer, current_stage text, events_count integer, claimed_at timestamptz
        ), unnest(verdicts), unnest(states)
    ) with ordinality as o (job_id, progress, current_stage, events_count, claimed_at, verdict, state, ordinality)
    cross join lateral (select n.day from pgbaton.job as n where n.id = o.job_id offset 0) as j
    where num_nonnulls(o.progress, o.current_stage, o.events_count) > 0 and (
        o.verdict = 'ok' or o.state = 'completed' and exists (
            -- The lock keeps retention from deleting the job meanwhile.
            select from pgbaton.job_history as h
            where pgbaton._covers(h.lo, h.hi, o.job_id) and h.claimed_at = o.claimed_at
            for key share skip locked
        )
    )
    order by o.job_id, o.ordinality
    on conflict on constraint job_report_pkey do update
    set progress = coalesce(excluded.progress, r.progress),
        current_stage = coalesce(excluded.current_stage, r.current_stage),
        events_count = coalesce(excluded.events_count, r.events_count);
end;
$$;
