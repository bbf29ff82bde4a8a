-- Fast path of enqueue_job for a job without options. It applies under READ COMMITTED, when the caller may enqueue and
-- the lane exists, to a job that a standard or FIFO queue accepts. Otherwise it adds nothing and returns null.
-- It repeats the steps of _add_job in fewer statements, because for one job, starting a statement costs more than its
-- work.
create or replace function pgbaton._add_job_fast(
    queue text, payload jsonb, priority integer, job_type text, tags text[], key text
)
returns bigint
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_sleepers_from constant bigint := pgbaton._sleeper_floor();
    v_tenant constant text := case when tags = '{}' then 'default' else pgbaton._tenant_of(tags) end;
    v_target record;
    v_has_sleepers boolean;
    v_is_ready boolean;  -- null in a standard queue
    v_job_id bigint;
    v_may_be_free boolean;
    v_position bigint;
begin
    -- The lock of _lock_queue_shared, taken in an expression because a separate statement would cost more.
    if pg_advisory_xact_lock_shared(pgbaton._advisory_class('queue policy'), hashtext(queue) & 255) is null
        or not pgbaton._is_read_committed() or not pgbaton._require_sequences()
    then
        return null;
    end if;
    select q.id as queue_id, q.policy, q.is_reordered, (
        -- A subquery, because a join planned for few lanes would read those of all tenants.
        select l.id from pgbaton.lane as l
        where l.queue_id = q.id and l.tenant = case when q.has_tenants then v_tenant else '' end
            and l.priority = _add_job_fast.priority and l.job_type = _add_job_fast.job_type
            and l.tags = _add_job_fast.tags and (pgbaton._is_common_lane(l.id) or l.ring_id is not null)
        limit 1  -- the first lane with these labels, in the order of lane_labels_idx
    ) as lane_id
    into v_target
    from pgbaton.queue as q
    where q.name = _add_job_fast.queue
        and (q.policy = 'standard' or q.policy = 'fifo' and key is not null)
        and (not exists (select from pgbaton.queue_grant)
            or (q.id <> all (pgbaton._queues_by_grants('enqueue'))) is not true);
    -- Nested, since a condition is prepared only when it is reached.
    if v_target.lane_id is null or key is not null and v_target.policy = 'standard' then
        if v_target.lane_id is null or pgbaton._queue_setting(v_target.queue_id, 'keys') is null then
            return null;
        end if;
    end if;
    v_job_id := pgbaton._next_job_id();
    -- The insert assigns the transaction id before a position is allocated: see _record_horizon.
    insert into pgbaton.job (id, created_at, day, lane_id, singleton_key, payload)
    values (v_job_id, v_now, pgbaton._day(v_now), v_target.lane_id, key, payload);
    if v_target.policy = 'standard' then
        insert into pgbaton.ready_span (lo, hi, position, day, queue_id, lane_id, state, ready, singleton_key)
        values (
            v_job_id, v_job_id, nextval('pgbaton.position_seq'), pgbaton._day(v_now), v_target.queue_id,
            v_target.lane_id, 'pending', true, key
        )
        -- Idle workers must be checked while the lock on the table is held: see _is_seen_by_all.
        returning exists (select from pgbaton.sleeper as s where s.id >= v_sleepers_from) into v_has_sleepers;
    else
        -- The steps of _lock_key. Only with the baton lock can this transaction tell whether the key is free.
        insert into pgbaton.key_lock as l (queue_id, singleton_key) values (v_target.queue_id, key)
        on conflict on constraint key_lock_pkey do update set queue_id = excluded.queue_id
        where not pgbaton._await_unseen_key(l.queue_id, l.singleton_key)
        returning pgbaton._await_unseen_key(l.queue_id, l.singleton_key) into v_may_be_free;
        if v_may_be_free then  -- the key is new
            insert into pgbaton.baton_lock (queue_id, singleton_key, expires_at)
            values (v_target.queue_id, key, v_now + interval '1 hour');
        elsif pgbaton._may_rejoin_keys(v_target.policy, v_target.is_reordered) then
            v_may_be_free := pgbaton._lock_key(v_target.queue_id, key);
        else
            v_may_be_free := pgbaton._share_baton_lock(v_target.queue_id, key);
            if not v_may_be_free then
                perform pgbaton._add_key_events(array[v_target.queue_id], array[key]);
            end if;
        end if;
        v_position := nextval('pgbaton.position_seq');
        insert into pgbaton.span as n (
            lo, hi, position, key_position, day, queue_id, lane_id, state, slot, ready, singleton_key, held_key
        )
        select
            v_job_id, v_job_id, v_position, v_position, pgbaton._day(v_now), v_target.queue_id, v_target.lane_id,
            case when k.is_free then 'pending'::pgbaton.job_state else 'waiting' end,
            case when k.is_free then pgbaton._slot(null, 'pending', null, 0, '', v_job_id) end, k.is_free, key,
            case when k.is_free then key end
        from (
            select v_may_be_free and not exists (  -- the test of _busy_keys
                select from only pgbaton.span as s
                where s.queue_id = v_target.queue_id and s.singleton_key = key and s.state = 'waiting'
                order by s.queue_id desc, s.singleton_key desc, s.key_position desc
                limit 1 offset 0
            ) and not exists (
                select from pgbaton._key_holders(v_target.queue_id, key) as s
                offset 0
            ) as is_free
            offset 0
        ) as k
        returning n.ready, n.ready and exists (select from pgbaton.sleeper as s where s.id >= v_sleepers_from)
        into v_is_ready, v_has_sleepers;
    end if;
    if pgbaton._is_tenant_lane(v_target.lane_id) and v_is_ready is not false then
        perform pgbaton._add_turns(array[v_target.lane_id]);
    end if;
    -- Separate conditions, since each is prepared only when it is reached. They also cost less than perform.
    if v_has_sleepers then
        if pgbaton._wake_lanes(array[v_target.lane_id], may_announce => true) then
            return v_job_id;
        end if;
    end if;
    if v_is_ready is null then
        return v_job_id;
    elsif pgbaton._note_silent_producer(v_target.queue_id, v_now, not v_is_ready) then
        null;
    end if;
    return v_job_id;
end;
$$;
