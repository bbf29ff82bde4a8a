-- The rows of the other idle workers that have the same filter as this one, and so hear of the same jobs.
-- sleepers_from: from _sleeper_floor. Must stay inlinable.
create or replace function pgbaton._fellow_sleepers(sleepers_from bigint, sleeper pgbaton.sleeper)
returns setof pgbaton.sleeper
language sql stable
as $$
    select s.* from pgbaton.sleeper as s
    where s.id >= sleepers_from and s.channel <> sleeper.channel
        and (s.queue_ids, s.job_types, s.types_by_queue, s.tags)
        is not distinct from (sleeper.queue_ids, sleeper.job_types, sleeper.types_by_queue, sleeper.tags)
$$;
