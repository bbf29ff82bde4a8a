-- Raises 55000 if retention has deleted a job that finished after a stream offset, in one of these queues (null for
-- all) and with an id of at least first_id. The offset {} has missed nothing.
create or replace function pgbaton._check_retained(after jsonb, queue_ids integer[], first_id bigint)
returns void
language plpgsql stable
as $$
declare
    v_queue text;
begin
    select q.name into v_queue
    from pgbaton.retention_mark as m
    inner join pgbaton.queue as q on q.id = m.queue_id
    where (queue_ids is null or m.queue_id = any (queue_ids)) and m.last_id >= first_id
        and m.xid::text::bigint between (after ->> 'xid')::bigint and pgbaton._next_xid()
        -- As in _finished_between, an older job's xid has wrapped around, or is that of another server.
        and m.finished_at >= coalesce(to_timestamp((after ->> 'at')::numeric / 1000000 - 3600), '-infinity')
    limit 1;
    if found then
        raise exception using
            errcode = 'object_not_in_prerequisite_state',
            message = format(
                'retention has deleted jobs of queue %s that this stream has not read', pgbaton._quoted(v_queue)
            ),
            hint = 'To go on with the jobs that are left, start the stream with a new checkpoint, or from the offset '
                '{}. Keep the retention of the queue longer than any outage of the stream.';
    end if;
end;
$$;
