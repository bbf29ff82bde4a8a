-- For health(): the number of failing maintenance steps, the time of the earliest failure, and the first ten with their
-- errors. A queue-restricted caller gets only step names and SQLSTATEs, because the details may concern other queues.
create or replace function pgbaton._failing_maintenance(out steps bigint, out since timestamptz, out names text)
language sql stable
as $$
    select
        count(*), min(f.since),
        string_agg(
            format(
                case when a.is_restricted then '%1$s (%3$s)' else '%2$s (%3$s %4$s)' end,
                f.step, f.name, f.code, f.message
            ),
            '; ' order by f.since, f.name
        ) filter (where f.rank <= 10)
    from (
        select
            e.*, row_number() over (order by e.since, e.name) as rank, split_part(e.name, ' "', 1) as step
        from (
            select u.name, u.failed_since as since, u.code, u.message from pgbaton.upkeep_failure as u
            union all
            -- A schedule whose job was refused by its queue. It tries again at its next run.
            select format('schedule "%s"', s.name), coalesce(s.last_run_at, s.created_at), 'refused:', s.last_error
            from pgbaton.schedule as s
            where s.last_error is not null and not s.is_paused and not exists (
                select from pgbaton.upkeep_failure as u where u.name = format('schedule "%s"', s.name)
            )
        ) as e
    ) as f
    cross join (select pgbaton._allowed_queues('monitor') is not null as is_restricted) as a
$$;
