-- When a worker that takes turns should check for work that is due at the given time. If another worker with the same
-- filter already checks at that time, it is later by the first standby delay that no such worker uses, or by the
-- longest.
create or replace function pgbaton._staggered_time(sleepers_from bigint, sleeper pgbaton.sleeper, at timestamptz)
returns timestamptz
language plpgsql volatile
as $$
declare
    v_taken constant timestamptz[] := array(
        select s.asleep_until from pgbaton._fellow_sleepers(sleepers_from, sleeper) as s where s.takes_turns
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
