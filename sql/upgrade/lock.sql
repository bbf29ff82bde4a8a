-- Takes every exclusive lock that the pending scripts declare, before anything is changed.
-- Other transactions lock tables in any order. So only the first lock is awaited for long, while nothing is held; the
-- others must follow before any session behind us checks for a deadlock. Otherwise all are released, and the next
-- attempt starts with the one that was busy.
do $$
declare
    v_locks constant jsonb := '@locks@';
    v_pending constant text[] := current_setting('pgbaton.pending_scripts');
    v_timeout constant text := current_setting('lock_timeout');
    v_give_up_at constant timestamptz := clock_timestamp() + 6 * v_timeout::interval;
    v_relations regclass[];
    v_relation regclass;
    v_deadline timestamptz;
    v_open text[];
    v_sessions text[];
begin
    v_relations := array(
        select c.oid
        from unnest(v_pending) as p (script)
        cross join jsonb_array_elements_text(v_locks -> p.script) with ordinality as l (name, ordinal)
        inner join pg_class as c on c.relnamespace = 'pgbaton'::regnamespace and c.relname = l.name
        group by c.oid
        order by c.relkind <> 'v', min(l.ordinal)
    );

    loop
        v_deadline := clock_timestamp() + least(current_setting('deadlock_timeout')::interval / 2, v_timeout::interval);
        v_open := array(select l.virtualtransaction from pg_locks as l where l.granted);
        begin
            foreach v_relation in array v_relations loop
                if (select c.relkind from pg_class as c where c.oid = v_relation) in ('v', 'S') then
                    -- Changes nothing. LOCK TABLE refuses a sequence, and would lock every table that a view reads.
                    execute format('alter table %s owner to current_user', v_relation);
                else
                    execute format('lock table only %s in access exclusive mode', v_relation);
                    perform set_config('lock_timeout', '10ms', true);
                    execute format('lock table %s in access exclusive mode', v_relation);  -- its children
                end if;
                perform set_config(
                    'lock_timeout', greatest(1, ceil(1000 * extract(epoch from v_deadline - clock_timestamp())))::text,
                    true
                );
            end loop;
            exit;
        exception
            when lock_not_available or deadlock_detected then
                if clock_timestamp() > least(v_give_up_at, v_deadline + v_timeout::interval * 0.8) then
                    -- Calls that waited behind us have the lock by now too, so they count only if no other does.
                    perform pg_stat_clear_snapshot();
                    v_sessions := array(
                        select case when h.pid is null then 'a prepared transaction' else format(
                            'session %s (%s)', h.pid, concat_ws(
                                ', ', 'user ' || a.usename, 'application ' || nullif(a.application_name, ''), a.state,
                                'transaction began ' || date_trunc('second', a.xact_start)
                            )
                        ) end
                        from (
                            select distinct l.pid, l.virtualtransaction = any (v_open) as is_older
                            from pg_locks as l
                            inner join pg_database as d on d.oid = l.database and d.datname = current_database()
                            where l.granted and l.pid is distinct from pg_backend_pid() and l.mode <> 'SIReadLock'
                                and (l.relation = v_relation or l.relation in (
                                    select i.inhrelid from pg_inherits as i where i.inhparent = v_relation
                                ))
                            order by is_older desc
                            fetch first row with ties
                        ) as h
                        left join pg_stat_activity as a on a.pid = h.pid
                        order by a.xact_start, h.pid
                        limit 5
                    );
                    raise exception using
                        errcode = 'lock_not_available',
                        message = format('lock timeout: another transaction is using %s', v_relation)
                            || coalesce(': ' || nullif(array_to_string(v_sessions, ', '), ''), ''),
                        hint = 'Nothing was changed. Run the upgrade again when that transaction has ended.';
                end if;
                v_relations := v_relation || array_remove(v_relations, v_relation);
        end;
        perform pg_sleep(random() / 10);
    end loop;
    perform set_config('lock_timeout', v_timeout, true);
end;
$$;
