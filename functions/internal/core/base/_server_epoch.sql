-- A number that changes whenever commits may have been lost. The start time differs after a restart or on another
-- server, and the oid after a restore. A server that recovers from the crash of one process keeps its start time, but
-- resets its statistics.
create or replace function pgbaton._server_epoch()
returns bigint
language sql stable
as $$
    select 'pgbaton.token_epoch_seq'::regclass::oid::bigint + (1000000 * (
        extract(epoch from pg_postmaster_start_time()) + coalesce(extract(epoch from a.stats_reset), 0)
    ))::bigint % 34359738337  -- small enough for the check of id headroom
    from pg_stat_archiver as a
$$;
