-- Allocates a lease token and unregisters the worker as idle. If the caller chose the lease (else null), notifies the
-- idle workers that would sleep past its expiry. With a null worker_id, the worker stays registered.
create or replace function pgbaton._begin_lease(worker_id text, queue_ids integer[], lease interval)
returns bigint
language plpgsql volatile
as $$
begin
    if pgbaton._require_sequences() and worker_id is not null
        and pg_sequence_last_value('pgbaton.sleeper_id_seq') is not null
    then
        perform pgbaton._unregister_sleeper(worker_id);
    end if;
    if lease is not null then
        perform pgbaton._wake_for_lease(queue_ids, pgbaton._add_interval(pgbaton._now(), lease));
    end if;
    if current_setting('pgbaton.token_epoch_checked', true) is distinct from 'on' then
        perform pgbaton._check_token_epoch();
    end if;
    return nextval('pgbaton.lease_token_seq');
end;
$$;
