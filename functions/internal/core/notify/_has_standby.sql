-- Whether another worker with the same filter is registered, and not yet due to poll at the given time.
-- sleepers_from: the result of _sleeper_floor.
create or replace function pgbaton._has_standby(sleepers_from bigint, sleeper pgbaton.sleeper, at timestamptz)
returns boolean
language plpgsql volatile
as $$
begin
    return exists (
        select from pgbaton.sleeper as s
        where s.id >= sleepers_from and s.asleep_until > at and s.channel <> sleeper.channel
            and (s.queue_ids, s.job_types, s.types_by_queue, s.tags)
            is not distinct from (sleeper.queue_ids, sleeper.job_types, sleeper.types_by_queue, sleeper.tags)
    );
end;
$$;
