-- Inserts the spans of jobs that are already in pgbaton.job, for a queue that is not standard, and wakes idle workers.
-- If the policy has batons, the first job of an idle key gets it and a span of its own.
-- The arrays come from _group_into_spans and are in id order. The caller has locked the keys; has_baton_locks is the
-- result of _lock_keys.
create or replace function pgbaton._insert_keyed_spans(
    queue pgbaton.queue,
    lane_id integer,
    run_at timestamptz,
    los bigint[],
    his bigint[],
    day date,
    singleton_keys text[],
    lane_ids integer[],
    run_ats timestamptz[],
    has_baton_locks boolean
)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_sleepers_from constant bigint := pgbaton._floor_for_waking();
    v_is_fifo constant boolean := queue.policy = 'fifo';
    v_has_batons constant boolean := queue.policy not in ('short', 'exclusive');
    v_keys text[];  -- distinct; those with a job that can take the baton
    v_firsts integer[];  -- for each key, its first span that can take the baton
    v_free_keys text[];
    v_first integer;
    v_is_head boolean[];
    v_first_block constant bigint := (los[1] - 1) / 64;
    v_last_block constant bigint := (his[cardinality(his)] - 1) / 64;
    v_block_positions bigint[];  -- one for each block of 64 ids, from v_first_block
begin
    if not v_is_fifo and num_nonnulls(run_at, run_ats) > 0 then
        -- Except in a FIFO queue, each job becomes due separately and so needs its own span.
        select
            array_agg(j.id), array_agg(j.id), array_agg(j.singleton_key), array_agg(j.lane_id), array_agg(j.run_at)
        into los, his, singleton_keys, lane_ids, run_ats
        from (
            select g.id, s.singleton_key, s.lane_id, s.run_at
            from unnest(los, his, singleton_keys, lane_ids, run_ats) as s (lo, hi, singleton_key, lane_id, run_at)
            cross join lateral generate_series(s.lo, s.hi) as g (id)
            order by g.id
        ) as j;
    end if;
    -- Only a FIFO job holds its key while it waits for its time.
    select array_agg(k.key), array_agg(k.first) into v_keys, v_firsts
    from (
        select
            coalesce(u.singleton_key, '') as key,
            min(u.ordinal) filter (
                where v_is_fifo or coalesce(u.run_at, _insert_keyed_spans.run_at, v_now) <= v_now
            ) as first
        from (
            select
                generate_series(1, cardinality(los)) as ordinal, unnest(singleton_keys) as singleton_key,
                unnest(run_ats) as run_at
        ) as u
        group by 1
    ) as k
    where k.first is not null and v_has_batons;
    v_free_keys := pgbaton._free_keys(
        queue.id, coalesce(v_keys, '{}'), has_baton_locks, pgbaton._may_rejoin_keys(queue.policy, queue.is_reordered)
    );
    v_is_head := array_fill(false, array[cardinality(los)]);
    if cardinality(v_free_keys) < cardinality(v_keys) then
        v_firsts := array(
            select k.first from unnest(v_keys, v_firsts) as k (key, first)
            inner join unnest(v_free_keys) as f (key) on f.key = k.key
        );
    end if;
    foreach v_first in array coalesce(v_firsts, '{}') loop
        v_is_head[v_first] := true;
        if los[v_first] < his[v_first] then  -- split the head off; the rest of the span waits
            los := los || (los[v_first] + 1);
            his := his || his[v_first];
            singleton_keys := singleton_keys || singleton_keys[v_first];
            lane_ids := lane_ids || lane_ids[v_first];
            run_ats := run_ats || run_ats[v_first];
            his[v_first] := los[v_first];
        end if;
    end loop;

    perform pg_current_xact_id();  -- before a position is allocated: see _record_horizon
    -- One value of the sequence orders a block of 64 ids within their keys. Each head takes a position of its own,
    -- because watermarks use positions to estimate how many dead rows a claim must skip.
    v_block_positions := array(
        select nextval('pgbaton.position_seq') from generate_series(v_first_block, v_last_block)
    );
    insert into pgbaton.span (
        lo, hi, position, key_position, run_at, day, queue_id, lane_id, state, slot, ready, singleton_key,
        held_key, policy
    )
    select
        i.lo, i.hi,
        case
            when i.is_head or not v_has_batons then nextval('pgbaton.position_seq') else i.key_position + (i.hi - i.lo)
        end,
        case when v_has_batons then i.key_position end, i.run_at, _insert_keyed_spans.day, queue.id,
        coalesce(i.lane_id, _insert_keyed_spans.lane_id),
        case
            when i.is_head or not (v_is_fifo or v_has_batons and coalesce(i.run_at <= v_now, true))
                then 'pending'::pgbaton.job_state
            else 'waiting'
        end,
        -- A new job's slot does not depend on whether it is pending or waiting, unless it has the baton.
        case when i.is_head or not v_is_fifo then
            pgbaton._slot(nullif(queue.policy, 'fifo'), 'pending', null, 0, case when i.is_head then i.key end, i.lo)
        end,
        (i.is_head or not v_has_batons) and (i.run_at is null or i.run_at <= v_now), i.key,
        case when i.is_head then i.key end, nullif(queue.policy, 'fifo')
    from (
        select
            s.lo, s.hi, v_block_positions[(s.lo - 1) / 64 - v_first_block + 1] + (s.lo - 1) % 64 as key_position,
            s.lane_id, coalesce(s.run_at, _insert_keyed_spans.run_at) as run_at, coalesce(s.singleton_key, '') as key,
            coalesce(s.is_head, false) as is_head
        from (
            select
                unnest(los) as lo, unnest(his) as hi, unnest(lane_ids) as lane_id, unnest(run_ats) as run_at,
                unnest(singleton_keys) as singleton_key, unnest(v_is_head) as is_head
        ) as s
    ) as i;
    if pgbaton._is_tenant_lane(lane_id) or pgbaton._has_tenant_lanes(lane_ids) then
        perform pgbaton._add_turns(lane_ids || lane_id);
    end if;
    if exists (select from pgbaton.sleeper as s where s.id >= v_sleepers_from) then
        perform pgbaton._wake_lanes(
            array_agg(distinct coalesce(s.lane_id, _insert_keyed_spans.lane_id)), min(t.due_at), jobs => count(*),
            may_announce => min(t.due_at) is null
        )
        from unnest(los, v_is_head, lane_ids, run_ats) as s (lo, is_head, lane_id, run_at)
        cross join lateral (
            select nullif(greatest(coalesce(s.run_at, _insert_keyed_spans.run_at), v_now), v_now) as due_at
        ) as t
        where s.is_head or not v_has_batons or not v_is_fifo and t.due_at is not null  -- the others wait for their keys
        group by t.due_at is null
        order by t.due_at is null desc;
    end if;
    -- The sleepers that it saw may not take all of its jobs.
    perform
        cardinality(v_free_keys) > 0 and pgbaton._note_silent_producer(queue.id, v_now, false),
        cardinality(v_free_keys) < coalesce(cardinality(v_keys), 0)
            and pgbaton._note_silent_producer(queue.id, v_now, true);
end;
$$;
