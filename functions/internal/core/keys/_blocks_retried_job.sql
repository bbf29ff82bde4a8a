-- Whether the holder of a FIFO key waits for its dependencies while an earlier, retried job waits for the key. The
-- holder may depend on that job, and then neither would ever run.
create or replace function pgbaton._blocks_retried_job(holder pgbaton.span)
returns boolean
language plpgsql stable
as $$
begin
    if pgbaton._waits_for_parents(holder.run_at) is not true or holder.policy is not null then
        return false;
    end if;
    return exists (
        select from only pgbaton.span as s
        where s.queue_id = holder.queue_id and s.singleton_key = holder.held_key and s.state = 'waiting'
            and s.key_position < holder.key_position
    );
end;
$$;
