-- Whether a queue takes keys or tenants as labels, which have no effect. what: 'keys' or 'tenants'.
create or replace function pgbaton._are_labels(queue pgbaton.queue, what text)
returns boolean
language plpgsql stable
as $$
begin
    return (what = 'keys' and queue.policy = 'standard' or what = 'tenants' and not queue.has_tenants)
        and pgbaton._queue_setting(queue.id, what) is not null;
end;
$$;
