-- For REPEATABLE READ and SERIALIZABLE: raises 40001 if one of these keys has a pause, committed or not, that the
-- snapshot does not see. Does not wait, since the caller may hold spans; an insert has no NOWAIT, hence the timeout.
create or replace function pgbaton._require_pauses_seen(queue_ids integer[], singleton_keys text[])
returns void
language plpgsql volatile
set lock_timeout = '1ms'
as $$
begin
    if coalesce(pg_sequence_last_value('pgbaton.pause_xid_seq'), 0)
        < pg_snapshot_xmin(pg_current_snapshot())::text::bigint
    then
        return;
    end if;
    begin
        -- Unlike a query, the primary key finds rows that the snapshot cannot see.
        insert into pgbaton.paused_key (queue_id, singleton_key, paused_at)
        select k.queue_id, k.singleton_key, pgbaton._now()
        from unnest(queue_ids, singleton_keys) as k (queue_id, singleton_key)
        where k.singleton_key is not null and not exists (
            select from pgbaton.paused_key as p where p.queue_id = k.queue_id and p.singleton_key = k.singleton_key
            offset 0
        )
        on conflict on constraint paused_key_pkey do nothing;
        raise exception using errcode = 'PB000', message = 'undoes the insert';
    exception
        when sqlstate 'PB000' then
            null;
        when lock_not_available then
            raise exception using
                errcode = 'serialization_failure',
                message = 'another transaction is pausing or resuming a key of this call',
                hint = 'Run the transaction again.';
    end;
end;
$$;
