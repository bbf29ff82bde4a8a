-- Advances the sequences past all stored values and returns how many it changed; it does nothing and returns 0 if none
-- is behind. Call it after a switch-over to a logical subscriber, which has no sequence values; until then enqueues and
-- claims raise 55000. Reads all jobs. Raises 55000 while the subscription is enabled, PB009 for a queue-restricted
-- role, or 40001 above READ COMMITTED if the snapshot may be out of date.
create or replace function pgbaton.repair_sequences()
returns integer
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
as $$
declare
    v_count integer;
begin
    perform pgbaton._require_all_queues('operate');
    -- The rows written here would collide with the publisher's next ones, which stops the whole subscription.
    if pgbaton._is_subscription_enabled() then
        raise exception using
            errcode = 'object_not_in_prerequisite_state',
            message = 'sequences cannot be repaired while a subscription replicates into this database',
            hint = 'At the switch-over, run "alter subscription NAME disable", and then repeat this call.';
    end if;
    perform pg_advisory_xact_lock(pgbaton._advisory_class('maintenance'), 0);
    if not pgbaton._snapshot_is_current() then
        raise exception using
            errcode = 'serialization_failure',
            message = 'jobs may have been added since the snapshot of this transaction',
            hint = 'Run the transaction again, with this call first, or use READ COMMITTED.';
    end if;
    if not exists (select from pgbaton._sequences_behind()) then
        return 0;
    end if;
    -- The gap leaves room for values that no row shows any more, such as the ids of deleted jobs and the tokens of
    -- finished claims, which clients may still hold.
    select count(setval(n.sequence, n.needed + n.gap)) into v_count
    from (
        select u.sequence, max(u.needed) as needed, max(u.gap) as gap
        from (
            select b.sequence, b.needed, 0 as gap from pgbaton._sequences_behind() as b
            union all
            select v.name::regclass, v.needed, v.gap
            from (values
                -- A multiple of 64: search by time relies on aligned blocks of ids.
                ('pgbaton.job_id_seq', (greatest(
                    (select max(j.id) from pgbaton.job as j), (select max(d.job_id) from pgbaton.dedup as d),
                    (select max(a.job_id) from pgbaton.answer as a)
                ) + 63) / 64 * 64, 1000000),
                ('pgbaton.position_seq', (
                    select (max(greatest(s.position, s.key_position + s.hi - s.lo)) / 64 + 1) * 64
                    from pgbaton.span as s
                ), 0),
                ('pgbaton.position_seq', (select max(t.position) from pgbaton.turn as t), 0),
                ('pgbaton.position_seq', (select max(j.position) from pgbaton.joint_turn as j), 0),
                ('pgbaton.lease_token_seq', (
                    select greatest(max(s.lease_token % pgbaton._first_key_batch_token()), pgbaton._token_clock())
                    from pgbaton.span as s
                ), 1000000000000),
                ('pgbaton.baton_release_id_seq', greatest(
                    (select max(abs(r.id)) from pgbaton.baton_release as r),
                    (select max(abs(r.id)) from pgbaton.deferred_release as r)
                ), 0),
                ('pgbaton.queue_id_seq', greatest(
                    (select max(q.id) from pgbaton.queue as q), (select max(h.queue_id) from pgbaton.job_history as h)
                ), 0),
                ('pgbaton.lane_id_seq', greatest(
                    (select greatest(max(l.id), -min(l.id)) from pgbaton.lane as l),
                    (select greatest(max(h.lane_id), -min(h.lane_id)) from pgbaton.job_history as h)
                ), 0),
                ('pgbaton.audit_id_seq', (select max(a.id) from pgbaton.audit as a), 0),
                ('pgbaton.permit_seq', greatest(
                    (select max(p.version) from pgbaton.permit as p),
                    (select max(k.version) from pgbaton.key_start as k)
                ), 0)
            ) as v (name, needed, gap)
        ) as u
        group by u.sequence
    ) as n
    where n.needed + n.gap > pgbaton._sequence_value(n.sequence);
    -- These hold transaction ids and sessions of the other server, and are created again when needed.
    delete from pgbaton.watermark;
    delete from pgbaton.sleeper;
    -- A parent that finished while edge_seq was unused left no event for its children.
    perform pgbaton._add_parent_events(array_agg(w.queue_id), array_agg(w.parent_id))
    from (
        select distinct on (n.parent_id) n.parent_id, n.queue_id from pgbaton.job_wait as n
        where n.parent_id is not null
    ) as w;
    perform pgbaton._audit('repair_sequences', null, null, null, format('%s sequences', v_count));
    return v_count;
end;
$$;
