-- When a worker that takes turns should check for work that is due at the given time. If another worker with the same
-- filter already checks at that time, it is later by the first standby delay that no such worker uses, or by the
-- longest.
create or replace function pgbaton._staggered_time(sleepers_from bigint, sleeper pgbaton.sleeper, at timestamptz)
returns timestamptz
language plpgsql volatile
as $$
declare
    v_taken constant timestamptz[] := array(
        select s.asleep_until from pgbaton.sleeper as s
        where s.id >= sleepers_from and s.takes_turns and s.channel <> sleeper.channel
            and (s.queue_ids, s.job_types, s.types_by_queue, s.tags)
            is not distinct from (sleeper.queue_ids, sleeper.job_types, sleeper.types_by_queue, sleeper.tags)
    );
    v_rank integer := 0;
begin
    while at + pgbaton._standby_delay(v_rank) = any (v_taken)
        and pgbaton._standby_delay(v_rank) < pgbaton._standby_delay(v_rank + 1)
    loop
        v_rank := v_rank + 1;
    end loop;
    return at + pgbaton._standby_delay(v_rank);
end;
$$;
