-- Adds the missing events of key holders that are parked although their key is not paused, or that have failed in a
-- queue that continues. Checks the next max_rows parked and failed jobs.
create or replace function pgbaton._restore_holder_events(max_rows integer)
returns void
language plpgsql volatile
as $$
declare
    v_cursor constant jsonb := coalesce(
        (select p.cursors -> 'holders' from pgbaton.heal_place as p), '[0, "infinity", 0]'
    );
    v_queue_id constant integer := (v_cursor ->> 0)::integer;
    v_changed_at constant timestamptz := (v_cursor ->> 1)::timestamptz;  -- infinity stands for null, which sorts last
    v_lo constant bigint := (v_cursor ->> 2)::bigint;
    v_found record;
begin
    with unscheduled as not materialized (
        select s.run_at, s.queue_id, s.changed_at, s.lo, s.state, s.held_key from only pgbaton.span as s
        where not s.ready and s.state in ('pending', 'retry', 'unknown_retry', 'failed') and s.run_at is null
    ), page as materialized (
        (
            select u.* from unscheduled as u
            where u.queue_id = v_queue_id and (u.changed_at, u.lo) > (v_changed_at, v_lo)
            order by u.run_at, u.queue_id, u.changed_at, u.lo
            limit max_rows
        )
        union all
        (
            select u.* from unscheduled as u
            where u.queue_id = v_queue_id and u.changed_at is null
                and u.lo > case when v_changed_at = 'infinity' then v_lo else 0 end
            order by u.run_at, u.queue_id, u.changed_at, u.lo
            limit max_rows
        )
        union all
        (
            select u.* from unscheduled as u where u.queue_id > v_queue_id
            order by u.run_at, u.queue_id, u.changed_at, u.lo
            limit max_rows
        )
        order by queue_id, changed_at, lo
        limit max_rows
    ), lost as (
        -- One event without a key stands for all failed holders of a queue.
        select distinct p.queue_id, case when p.state <> 'failed' then p.held_key end as singleton_key
        from page as p
        where case
            when p.held_key is null then false
            when p.state = 'failed' then p.queue_id = any (array(
                select q.id from pgbaton.queue as q where q.policy = 'fifo' and q.on_exhausted = 'continue'
            ))
            else not exists (
                select from pgbaton.paused_key as k where k.queue_id = p.queue_id and k.singleton_key = p.held_key
                offset 0
            )
        end
    )
    select array_agg(l.queue_id) as queue_ids, array_agg(l.singleton_key) as keys, count(*) as amount, (
        select jsonb_build_array(p.queue_id, coalesce(p.changed_at, 'infinity'), p.lo) from page as p
        order by p.queue_id, p.changed_at, p.lo
        offset max_rows - 1
    ) as next_cursor
    into v_found
    from lost as l
    where not pgbaton._has_key_event(l.queue_id, l.singleton_key);
    perform pgbaton._add_key_events(v_found.queue_ids, v_found.keys);
    perform pgbaton._record_repair('lost events of key holders', v_found.amount);
    perform pgbaton._save_repair_cursor('holders', v_found.next_cursor);
end;
$$;
