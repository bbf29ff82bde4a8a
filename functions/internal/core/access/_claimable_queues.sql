-- Resolves the queue names of a claim (null means all allowed queues), leaving out paused queues.
-- ids: null if there are none; sorted if they were named. plain_ids: the standard queues, sorted. limited_ids: those
-- with limits or a timed pause. lease: their common lease, or null if they differ.
-- Raises PB001, PB009, 22023 (empty list or null element), 2202E (several dimensions), or 40001 if a queue has changed
-- since the snapshot.
create or replace function pgbaton._claimable_queues(
    queues text[], out ids integer[], out plain_ids integer[], out limited_ids integer[],
    out lease interval
)
language plpgsql volatile
as $$
declare
    v_found bigint;
    v_allowed integer[];
begin
    if not pgbaton._is_read_committed() then
        -- Raises 40001 if a queue was paused, dropped or had its grants changed since the snapshot.
        perform from pgbaton.queue as q where queues is null or q.name = any (queues) order by q.id for share;
    end if;
    if queues is null then
        v_allowed := pgbaton._allowed_queues('work');
        select
            array_agg(q.id), array_agg(q.id order by q.id) filter (where q.policy = 'standard'),
            array_agg(q.id) filter (where q.is_limited), case when min(q.lease) = max(q.lease) then min(q.lease) end
        into ids, plain_ids, limited_ids, lease
        from pgbaton.queue as q
        where not q.is_paused and (v_allowed is null or v_allowed[width_bucket(q.id, v_allowed)] = q.id);
        if pgbaton._has_timed_pauses_or_tenant_limits() then
            limited_ids := limited_ids || pgbaton._paused_queues(ids);
        end if;
        return;
    end if;
    if array_ndims(queues) is distinct from 1 or array_position(queues, null) is not null then
        perform pgbaton._check_flat('queues', array_ndims(queues));
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'queues is empty or contains a null',
            hint = 'Name the queues to work on, or pass null for all.';
    end if;
    select
        array_agg(q.id) filter (where not q.is_paused),
        array_agg(q.id) filter (where not q.is_paused and q.policy = 'standard'),
        array_agg(q.id) filter (where not q.is_paused and q.is_limited),
        case when min(q.lease) = max(q.lease) then min(q.lease) end, count(*)
    into ids, plain_ids, limited_ids, lease, v_found
    from (
        select n.id, n.is_paused, n.policy, n.is_limited, n.lease from pgbaton.queue as n where n.name = any (queues)
        order by n.id + 0
    ) as q;
    if pgbaton._has_timed_pauses_or_tenant_limits() and limited_ids is distinct from ids then
        limited_ids := limited_ids || pgbaton._paused_queues(ids);
    end if;
    if v_found < cardinality(queues) then
        -- A name is unknown or repeated.
        perform pgbaton._require_queue(u.name) from unnest(queues) as u (name);
    end if;
    v_allowed := pgbaton._allowed_queues('work');
    if v_allowed is not null then
        perform pgbaton._require_action(q, 'work') from pgbaton.queue as q
        where q.name = any (queues) and v_allowed[width_bucket(q.id, v_allowed)] is distinct from q.id;
    end if;
end;
$$;
