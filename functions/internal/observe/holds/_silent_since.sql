-- When the worker of a leased job was last heard of, if it sends heartbeats and that is over two minutes ago;
-- otherwise null.
create or replace function pgbaton._silent_since(
    worker_id text, queue_id integer, claimed_at timestamptz, at timestamptz
)
returns timestamptz
language plpgsql stable
as $$
begin
    return (
        select greatest(max(w.heartbeat_at), claimed_at) from pgbaton.worker as w
        where w.worker_id = _silent_since.worker_id and (w.queue_ids = '{}' or queue_id = any (w.queue_ids))
        having pgbaton._is_silent(max(w.heartbeat_at), at) and pgbaton._is_silent(claimed_at, at)
    );
end;
$$;
