-- Inserts or refreshes the entries in key_block for the jobs that have blocked their key for more than five minutes.
-- names: job ids.
create or replace function pgbaton._maintain_log_key_blocks(at timestamptz, names text[] default null)
returns jsonb
language plpgsql volatile
as $$
begin
    if names is null then
        return jsonb_build_object('rows', array(
            select s.lo::text
            from only pgbaton.span as s
            where pgbaton._blocks_key(s) and s.slot <= 0 and s.changed_at < at - interval '5 minutes'
            order by s.queue_id, s.held_key, s.lo
            limit 10000
        ));
    end if;
    insert into pgbaton.key_block as b (
        queue_id, singleton_key, job_id, blocked_at, noted_at, state, attempts, waiting_count
    )
    select
        s.queue_id, s.held_key, s.lo, s.changed_at, at, s.state, s.attempt,
        pgbaton._waiting_count(s.queue_id, s.held_key, max_spans => null)
    from only pgbaton.span as s
    where s.lo = any (names::bigint[]) and pgbaton._blocks_key(s)
    on conflict on constraint key_block_pkey do update
    set noted_at = excluded.noted_at, state = excluded.state, attempts = excluded.attempts,
        waiting_count = excluded.waiting_count, ended_at = null;
    return jsonb '{}';
end;
$$;
