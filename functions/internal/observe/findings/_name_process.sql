-- Names a session as _name_sessions does, with its application_name if it has one.
create or replace function pgbaton._name_process(pid integer)
returns text
language sql stable
as $$
    select concat(pgbaton._name_sessions(array[pid], ''), (
        select ' of ' || to_jsonb(nullif(a.application_name, ''))::text from pg_stat_activity as a
        where a.pid = _name_process.pid
    ))
$$;
