-- Names the open transaction that has locked a key, and the sessions that wait for that transaction; null if there is
-- none. The lock of a key that is new or was idle cannot be seen before its commit: then the answer names the queue's
-- open producers, and says that they may have it. Takes no lock itself.
create or replace function pgbaton._why_key_locked(queue pgbaton.queue, singleton_key text)
returns text
language plpgsql stable
as $$
declare
    v_pids integer[];
    v_is_seen boolean;
begin
    select coalesce((
        -- The holder of _lock_unseen_key comes first: the next producer locks the row, and then waits for it.
        select array_agg(coalesce(l.pid, 0)) from pg_locks as l
        where l.granted and l.mode = 'ExclusiveLock' and l.pid is distinct from pg_backend_pid()
            and l.classid = pgbaton._advisory_class('unseen key')::oid
            and l.objid = (hashtext(k.singleton_key) # k.queue_id)::oid
            and l.database = (select d.oid from pg_database as d where d.datname = current_database())
    ), pgbaton._row_lockers(k.tableoid, k.xmax)) into v_pids
    from pgbaton.key_lock as k
    where k.queue_id = queue.id and k.singleton_key = _why_key_locked.singleton_key;
    v_is_seen := found;
    if not v_is_seen and queue.policy <> 'standard' then
        v_pids := pgbaton._open_producers(queue.name);
    end if;
    return case when v_pids is not null then format(
        'An open transaction (%s) %s enqueues for the key wait until it commits or rolls back. %s',
        (select string_agg(pgbaton._name_process(u.pid), ' or ') from unnest(v_pids) as u (pid)),
        case when v_is_seen then 'has locked this key. Other' else 'may have locked this key. If so, other' end,
        coalesce(pgbaton._why_waited_for(v_pids), 'No session waits for it now.')
    ) end;
end;
$$;
