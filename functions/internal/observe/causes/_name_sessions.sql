-- Names the sessions with these process ids, where 0 is a prepared transaction. Null if there are none.
create or replace function pgbaton._name_sessions(pids integer[], separator text)
returns text
language sql stable
as $$
    select string_agg(distinct coalesce('session ' || nullif(u.pid, 0), 'a prepared transaction'), separator)
    from unnest(pids) as u (pid)
$$;
