-- Those of these process ids (0: a prepared transaction) whose transaction is not simply a call at work; null if there
-- are none. That leaves out a transaction that is active in its first second. Without pg_read_all_stats, the state and
-- age of another role's transaction are hidden: then it counts only if it still writes a tenth of a second later.
-- Such waits end with the first second of the caller's statement, however many calls that makes.
create or replace function pgbaton._lasting_sessions(pids integer[])
returns integer[]
language plpgsql volatile
as $$
declare
    v_wait double precision;
    v_hidden integer[];
    v_ended integer[] := '{}';
    v_open text[];
begin
    if pids is null then
        return null;
    end if;
    v_hidden := array(select a.pid from pg_stat_activity as a where a.pid = any (pids) and a.state is null);
    if v_hidden <> '{}' then
        v_open := array(
            select l.virtualtransaction from pg_locks as l where l.pid = any (v_hidden) and l.locktype = 'transactionid'
        );
        v_wait := least(0.1, 1 - extract(epoch from clock_timestamp() - statement_timestamp()));
        perform pg_sleep(v_wait) where v_open <> '{}' and v_wait > 0;
        v_ended := array(
            select unnest(v_hidden) except select l.pid from pg_locks as l where l.virtualtransaction = any (v_open)
        );
    end if;
    return (
        select array_agg(p.pid order by p.pid) from unnest(pids) as p (pid)
        where p.pid <> all (v_ended) and not exists (
            select from pg_stat_activity as a
            where a.pid = p.pid and a.state = 'active' and a.xact_start > pgbaton._now() - interval '1 second'
        )
    );
end;
$$;
