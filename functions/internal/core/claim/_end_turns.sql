-- Moves the turns that a claim served behind all others, or retires them. Call it after the jobs are leased.
create or replace function pgbaton._end_turns(turns pgbaton.taken_turn[])
returns void
language plpgsql volatile
as $$
declare
    v_turn pgbaton.taken_turn;
    v_ended pgbaton.taken_turn[] := '{}';
    v_spent integer[] := '{}';
    v_ring_ids integer[] := '{}';  -- the rings whose watermarks are raised
    v_next_at timestamptz;
begin
    foreach v_turn in array turns loop
        if v_turn.ring_id is null and v_turn.is_spent then
            select
                v_ended || array_agg(row(l.ring_id, l.id, v_turn.jobs, true, true, null)::pgbaton.taken_turn),
                v_spent || array_agg(l.id)
            into v_ended, v_spent
            from pgbaton._retire_joint_turns(v_turn.lane_id) as l
            where l.id not in (select t.lane_id from unnest(turns) as t where t.is_locked and t.ring_id is not null);
        elsif v_turn.is_locked then
            v_ended := v_ended || v_turn;
            if v_turn.is_spent then
                v_spent := v_spent || v_turn.lane_id;
            end if;
        end if;
        if random() * 32 < 1 and v_turn.ring_id is not null then  -- once in about 32 turns
            v_ring_ids := array_remove(v_ring_ids, v_turn.ring_id) || v_turn.ring_id;
        end if;
    end loop;
    if v_spent <> '{}' then
        select r.lane_ids, r.next_at into v_spent, v_next_at from pgbaton._retire_turns(v_spent) as r;
        if v_next_at is not null then
            lock table pgbaton.span in row exclusive mode;  -- for _is_seen_by_all
            perform pgbaton._wake_lanes(v_spent, v_next_at);
        end if;
    end if;
    if cardinality(v_spent) < cardinality(v_ended) then
        with ended as materialized (
            -- A tenant that got less than the others goes before them next time.
            select u.ring_id, u.lane_id, case
                when u.ring_id is null then pgbaton._move_joint_turn(u.lane_id)
                else nextval('pgbaton.position_seq')
            end as position
            from unnest(v_ended) with ordinality as u
            where u.lane_id <> all (v_spent)
            order by u.jobs, u.ordinality
        ), deleted as (
            delete from pgbaton.turn as t
            where t.ctid = any (array(
                select o.ctid from ended as e
                cross join lateral (
                    select n.ctid from pgbaton.turn as n
                    where n.lane_id = e.lane_id
                        and n.position >= (select s.start from pgbaton._ring_start(e.ring_id) as s)
                    order by n.lane_id, n.position
                    for update skip locked
                ) as o
                where e.ring_id is not null
            ))
        )
        insert into pgbaton.turn (position, ring_id, lane_id)
        select e.position, e.ring_id, e.lane_id from ended as e where e.ring_id is not null;
    end if;
    if v_ring_ids <> '{}' then
        perform pgbaton._advance_ring(r.id) from unnest(v_ring_ids) as r (id);
    end if;
end;
$$;
