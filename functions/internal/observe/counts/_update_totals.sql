-- Brings the counts behind job_totals up to date. Does nothing if they are newer than max_age, another session is
-- counting, or the pause after the last count has not passed.
create or replace function pgbaton._update_totals(max_age interval)
returns void
language plpgsql volatile
as $$
declare
    v_started_at constant timestamptz := pgbaton._now();
    v_since timestamptz;
    v_until timestamptz;
begin
    -- One session counts at a time. A standby or subscriber gets its counts from the primary, and a database without
    -- queues may still become a subscriber.
    if current_setting('transaction_read_only') = 'on' or pgbaton._is_subscriber()
        or not exists (select from pgbaton.queue)
        or not pg_try_advisory_xact_lock(pgbaton._advisory_class('maintenance'), 1)
        or exists (
            select from pgbaton.counted_day as d
            where d.day = '-infinity' and (d.next_at > v_started_at or d.counted_at > v_started_at - max_age)
        )
    then
        return;
    end if;
    v_since := coalesce((select d.settled_until from pgbaton.counted_day as d where d.day = '-infinity'), '-infinity');
    -- A row commits later than its timestamp, so recent rows are recounted until no open writer can be that old.
    select greatest(v_since, least(v_started_at - interval '30 minutes', min(a.xact_start))) into v_until
    from pg_stat_activity as a
    where a.datname = current_database() and a.backend_xid is not null and a.pid <> pg_backend_pid()
        and a.usesysid is not null;  -- not autovacuum
    perform pgbaton._count_finished(v_since, v_until, v_started_at);
    -- A queue may be dropped while it is counted.
    delete from pgbaton.job_count as g where not exists (select from pgbaton.queue as q where q.id = g.queue_id);
    perform pgbaton._count_enqueued();
    -- next_at limits counting to a twentieth of the time.
    insert into pgbaton.counted_day as d (day, changes, counted_at, next_at, settled_until)
    values ('-infinity', 0, v_started_at, v_started_at + 20 * (pgbaton._now() - v_started_at), v_until)
    on conflict on constraint counted_day_pkey do update
    set counted_at = excluded.counted_at, next_at = excluded.next_at, settled_until = excluded.settled_until;
end;
$$;
