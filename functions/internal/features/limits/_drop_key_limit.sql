-- Deletes the row that an earlier key_limit left behind, before a queue changes its policy. Raises PB003 if the queue
-- still has a key_limit above 1 or a per-key rate.
create or replace function pgbaton._drop_key_limit(queue pgbaton.queue)
returns void
language plpgsql volatile
as $$
begin
    if exists (
        select from pgbaton.queue_limit as l
        where l.queue_id = _drop_key_limit.queue.id and (l.kind = 'key_rate' or (l.kind = 'key' and l.size > 1))
    ) then
        raise exception using
            errcode = 'PB003',
            message = format('queue "%s" has per-key limits, which depend on its policy', queue.name),
            hint = 'Reset key_limit and key_rate_count with pgbaton.set_queue_limits() first.';
    end if;
    delete from pgbaton.queue_limit as l where l.queue_id = _drop_key_limit.queue.id and l.kind = 'key';
    update pgbaton.queue as q
    set is_limited = pgbaton._has_limits(q.id)
    where q.id = _drop_key_limit.queue.id;
end;
$$;
