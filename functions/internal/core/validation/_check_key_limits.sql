-- Raises PB003 for a per-key limit that the queue's policy does not support.
create or replace function pgbaton._check_key_limits(queue pgbaton.queue, key_limit integer, key_rate_count integer)
returns void
language plpgsql immutable parallel safe
as $$
begin
    if key_limit is not null and queue.policy <> 'singleton' then
        raise exception using
            errcode = 'PB003',
            message = format('queue "%s" has the policy %s, which does not support '
                'key_limit', queue.name, queue.policy),
            hint = 'key_limit requires the policy singleton, where it sets how many jobs of a key may run '
                'concurrently.';
    end if;
    if key_rate_count is not null and queue.policy not in ('fifo', 'singleton') then
        raise exception using
            errcode = 'PB003',
            message = format('queue "%s" has the policy %s, which does not support per-key rate '
                'limits', queue.name, queue.policy),
            hint = 'Per-key rate limits require the policy fifo or singleton.';
    end if;
end;
$$;
