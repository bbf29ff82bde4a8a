-- For the check of sequences: a note if a subscription is enabled, which leaves them behind. Otherwise null.
create or replace function pgbaton._find_subscription()
returns pgbaton.finding[]
language plpgsql stable
as $$
begin
    if pgbaton._is_subscription_enabled() is not true then
        return null;
    end if;
    return array[pgbaton._finding(
        'sequences', null, null, 'This database is a logical subscriber, so it refuses enqueues and claims',
        detail => 'Logical replication does not copy sequences. Repair them only at the switch-over, after '
        'disabling the subscription.',
        severity => 'info', is_alert => false
    )];
end;
$$;
