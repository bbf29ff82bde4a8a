-- Names the sessions that wait for the transactions of these processes (0: a prepared one); null if none does.
create or replace function pgbaton._why_waited_for(pids integer[])
returns text
language plpgsql volatile
as $$
begin
    return (
        select format(
            '%s for it%s: %s.%s',
            case count(*) when 1 then '1 session has waited' else count(*) || ' sessions have waited' end,
            ' since ' || min(w.since),
            pgbaton._first_five(array_agg(pgbaton._name_process(w.pid) order by w.since, w.pid)),
            case when bool_or(w.is_producer) then
                ' Producers are among them, and their jobs do not arrive until it ends.'
            end
        )
        from (
            select distinct l.pid, l.since, l.is_producer from pgbaton._lock_waits() as l where l.blocker = any (pids)
        ) as w
        having count(*) > 0
    );
end;
$$;
