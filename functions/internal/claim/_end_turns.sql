-- Moves the turns that a claim served in one ring to its end, or retires them. Call it after the jobs are leased.
create or replace function pgbaton._end_turns(turns pgbaton.taken_turn[])
returns void
language plpgsql volatile
as $$
declare
    v_ring_id constant integer := turns[1].ring_id;
    v_turn pgbaton.taken_turn;
    v_spent integer[] := '{}';
    v_next_at timestamptz;
begin
    foreach v_turn in array turns loop
        if v_turn.is_spent and v_turn.is_locked then
            v_spent := v_spent || v_turn.lane_id;
        end if;
    end loop;
    if v_spent <> '{}' then
        select r.lane_ids, r.next_at into v_spent, v_next_at from pgbaton._retire_turns(v_spent) as r;
        if v_next_at is not null then
            lock table pgbaton.span in row exclusive mode;  -- for _is_seen_by_all
            perform pgbaton._wake_lanes(v_spent, v_next_at);
        end if;
    end if;
    if cardinality(v_spent) < cardinality(turns) then
        with ended as materialized (
            -- A lane that got less than the others goes before them next time.
            select u.lane_id from unnest(turns) with ordinality as u
            where u.is_locked and u.lane_id <> all (v_spent)
            order by u.jobs, u.ordinality
        ), deleted as (
            delete from pgbaton.turn as t
            where t.ctid = any (array(
                select o.ctid from ended as e
                cross join lateral (
                    select n.ctid from pgbaton.turn as n
                    where n.lane_id = e.lane_id
                        and n.position >= (select s.start from pgbaton._ring_start(v_ring_id) as s)
                    order by n.lane_id, n.position
                    for update skip locked
                ) as o
            ))
        )
        insert into pgbaton.turn (position, ring_id, lane_id)
        select nextval('pgbaton.position_seq'), v_ring_id, e.lane_id from ended as e;
    end if;
    if random() * 32 < cardinality(turns) then  -- once in about 32 turns
        perform pgbaton._advance_ring(v_ring_id);
    end if;
end;
$$;
