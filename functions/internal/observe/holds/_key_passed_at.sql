-- When the jobs before the holder of a key had left the key; null if none is stored. Passing a baton within a lane
-- records no time, so this reads the earlier jobs of the key back to one that ran, at most 100 of them.
create or replace function pgbaton._key_passed_at(job_id bigint, queue_id integer, held_key text)
returns timestamptz
language plpgsql volatile
as $$
declare
    v_id bigint := job_id;
    v_last_id bigint;
    v_queue_id integer;
    v_earlier record;
    v_passed_at timestamptz;
begin
    for i in 1 .. 100 loop
        -- Ordered by key as well, so that the planner cannot prefer the primary key.
        select j.id, (select l.queue_id from pgbaton.lane as l where l.id = j.lane_id) into v_id, v_queue_id
        from pgbaton.job as j
        where (j.singleton_key, j.id) < (held_key, v_id) and j.singleton_key >= held_key
        order by j.singleton_key desc, j.id desc
        limit 1;
        exit when not found;
        continue when v_queue_id is distinct from queue_id;
        v_last_id := pgbaton._replacement_of(v_id);
        select h.finished_at as left_at, h.claimed_at into v_earlier from pgbaton.job_history as h
        where pgbaton._covers(h.lo, h.hi, v_last_id)
        order by h.lo desc
        limit 1;
        if not found then  -- a dead letter, a retry or a running job that does not keep the key
            select greatest(s.changed_at, s.claimed_at) as left_at, s.claimed_at into v_earlier
            from pgbaton._live_span(v_last_id) as s
            where s.claimed_at is not null;
        end if;
        v_passed_at := greatest(v_passed_at, v_earlier.left_at);
        exit when v_earlier.claimed_at is not null;
    end loop;
    return v_passed_at;
end;
$$;
