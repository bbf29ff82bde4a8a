-- Inserts or refreshes the entries in key_block for those of these jobs that still block their key.
create or replace function pgbaton._log_key_blocks(at timestamptz, job_ids bigint[])
returns void
language plpgsql volatile
as $$
begin
    insert into pgbaton.key_block as b (
        queue_id, singleton_key, job_id, blocked_at, noted_at, state, attempts, waiting_count
    )
    select
        s.queue_id, s.held_key, s.lo, s.changed_at, at, s.state, s.attempt,
        pgbaton._waiting_count(s.queue_id, s.held_key, max_spans => null)
    from only pgbaton.span as s
    where s.lo = any (job_ids) and pgbaton._blocks_key(s)
    on conflict on constraint key_block_pkey do update
    set noted_at = excluded.noted_at, state = excluded.state, attempts = excluded.attempts,
        waiting_count = excluded.waiting_count, ended_at = null;
end;
$$;
