-- Chooses and locks the sleeper to wake for one job: the longest idle one that has no unanswered announcement.
-- is_in_turn: the sleepers are sorted by id, take turns and seem alive. If not, nothing is locked, and the caller must
-- choose in the general way. chosen: null if no sleeper could be locked.
create or replace function pgbaton._lock_longest_idle(
    sleepers pgbaton.sleeper[], at timestamptz, out is_in_turn boolean, out chosen pgbaton.sleeper
)
language plpgsql volatile
as $$
declare
    v_sleeper pgbaton.sleeper;
    v_last_id bigint;
begin
    foreach v_sleeper in array sleepers loop
        is_in_turn := v_sleeper.takes_turns and v_sleeper.asleep_until > at - interval '1 second'
            and (v_sleeper.id < v_last_id or v_sleeper.announced_at < at - pgbaton._offer_time()) is not true;
        if is_in_turn is not true then
            chosen := null;
            return;
        end if;
        v_last_id := v_sleeper.id;
        if v_sleeper.announced_at is null and (v_sleeper.asleep_at >= chosen.asleep_at) is not true then
            chosen := v_sleeper;
        end if;
    end loop;

    perform from pgbaton.sleeper as s where s.id = chosen.id and s.announced_at is null for update skip locked;
    if found then
        return;
    elsif chosen.filter_id is null then
        chosen := null;
        return;
    end if;
    -- Another transaction is waking that worker, so take the next one.
    select s.* into chosen from pgbaton.sleeper as s
    where s.id = any (array(select u.id from unnest(sleepers) as u)) and s.announced_at is null
    order by s.asleep_at, s.id
    limit 1
    for update skip locked;
end;
$$;
