-- The ids of up to 10,000 jobs that have blocked their key for more than five minutes, for _log_key_blocks.
create or replace function pgbaton._new_key_blocks(at timestamptz)
returns text[]
language plpgsql stable
as $$
begin
    return array(
        select s.lo::text
        from only pgbaton.span as s
        where pgbaton._blocks_key(s) and s.slot <= 0 and s.changed_at < at - interval '5 minutes'
        order by s.queue_id, s.held_key, s.lo
        limit 10000
    );
end;
$$;
