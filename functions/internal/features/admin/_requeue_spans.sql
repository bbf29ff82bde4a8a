-- Archives the detached spans of failed jobs, enqueues a copy of each in the given order, audits that, and returns the
-- new ids. The caller has locked their queues and dedup ids, and called _lock_keys_to_revive. Raises PB006 if a copy
-- would queue behind a job that waits for it, or as _line_up does.
create or replace function pgbaton._requeue_spans(spans pgbaton.span[])
returns bigint[]
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_day constant date := pgbaton._day(v_now);
    v_old record;  -- the spans as parallel arrays
    v_new_ids bigint[];
    v_keys text[];
    v_cyclic_id bigint;
begin
    select array_agg(s.lo) as ids, array_agg(s.day) as days, array_agg(s.queue_id) as queue_ids,
        array_agg(s.lane_id) as lane_ids
    into v_old
    from unnest(spans) as s;
    -- The payloads go from row to row, so only one is in memory at a time.
    with copied as (
        insert into pgbaton.job (id, created_at, day, lane_id, singleton_key, options, payload)
        select
            case when i.ordinal = 1 then pgbaton._next_job_id() else nextval('pgbaton.job_id_seq') end, v_now, v_day,
            j.lane_id, j.singleton_key, j.options, j.payload
        from unnest(v_old.ids) with ordinality as i (id, ordinal)
        cross join lateral (select n.* from pgbaton.job as n where n.id = i.id offset 0) as j
        returning id, singleton_key
    )
    select array_agg(c.id), array_agg(c.singleton_key) into v_new_ids, v_keys from copied as c;
    -- By address, since a join could be planned to read all dedup ids.
    update pgbaton.dedup as d set job_id = u.new_id
    from unnest(v_old.queue_ids, v_old.ids, v_new_ids) as u (queue_id, id, new_id)
    cross join lateral (
        select n.ctid as address from pgbaton.dedup as n where n.queue_id = u.queue_id and n.job_id = u.id offset 0
    ) as a
    where d.ctid = a.address;
    -- The event that _archive leaves moves the children to the copy: see _heir_of.
    insert into pgbaton.job_report (job_id, day, superseded_by)
    select unnest(v_old.ids), unnest(v_old.days), unnest(v_new_ids)
    on conflict on constraint job_report_pkey do update set superseded_by = excluded.superseded_by;
    perform pgbaton._archive(spans, 'failed', 'requeued');
    perform pgbaton._line_up(array(
        select pgbaton._make_span(
            lo => c.id, hi => c.id, lane_position => c.key_position, key_position => c.key_position, day => v_day,
            queue_id => c.queue_id, lane_id => c.lane_id, state => 'pending', attempt => 0, ready => false,
            singleton_key => case when c.policy = 'standard' then c.key else coalesce(c.key, '') end,
            policy => case when c.policy not in ('standard', 'fifo') then c.policy end
        )
        from (
            select u.*, q.policy, case
                when q.policy in ('fifo', 'singleton', 'stately') then nextval('pgbaton.position_seq')
            end as key_position
            from unnest(v_new_ids, v_old.queue_ids, v_old.lane_ids, v_keys) as u (id, queue_id, lane_id, key)
            cross join lateral (select n.policy from pgbaton.queue as n where n.id = u.queue_id offset 0) as q
        ) as c
    ));
    if pgbaton._has_dependencies_or_limits() then
        perform pgbaton._move_settled_edges(u.id, u.new_id)
        from unnest(v_old.ids, v_new_ids) as u (id, new_id)
        where exists (select from pgbaton.job_edge as e where e.parent_id = u.id offset 0);
        select u.id into v_cyclic_id
        from unnest(v_old.queue_ids, v_old.ids, v_new_ids) as u (queue_id, id, new_id)
        where case
            when exists (select from pgbaton.job_edge as e where e.parent_id = any (array[u.id, u.new_id]) offset 0)
                and (select q.policy = 'fifo' from pgbaton.queue as q where q.id = u.queue_id)
            then u.new_id in (select pgbaton._all_blockers_of(array[u.new_id]))
        end
        limit 1;
        if found then
            raise exception using
                errcode = 'PB006',
                message = format('a copy of job %s would queue behind a job that waits for it', v_cyclic_id),
                hint = 'Call pgbaton.retry_job(), which keeps its position.';
        end if;
        -- Without job_wait rows, since the failed job has done the waiting.
        insert into pgbaton.job_edge (child_id, parent_id, day, ordinal)
        select u.new_id, e.parent_id, v_day, e.ordinal
        from unnest(v_old.ids, v_new_ids) as u (id, new_id)
        cross join lateral (select n.* from pgbaton.job_edge as n where n.child_id = u.id offset 0) as e;
    end if;
    insert into pgbaton.audit (at, actor, action, queue, job_id, singleton_key, reason)
    select
        v_now, pgbaton._actor(), 'requeue_dead_job', (select q.name from pgbaton.queue as q where q.id = u.queue_id),
        u.id, u.key, 'as job ' || u.new_id
    from unnest(v_old.queue_ids, v_old.ids, v_keys, v_new_ids) as u (queue_id, id, key, new_id);
    return v_new_ids;
end;
$$;
