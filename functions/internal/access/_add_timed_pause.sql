-- Pauses a tenant (empty: the whole queue) and audits that, unless it is already paused for at least as long.
-- job_id: the job whose outcome asked for it. Never waits for another transaction to end.
create or replace function pgbaton._add_timed_pause(queue pgbaton.queue, tenant text, duration interval, job_id bigint)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_ends_at constant timestamptz := pgbaton._add_interval(v_now, duration);
begin
    if v_ends_at <= coalesce((
        -- An old snapshot may show a pause that was ended since.
        select p.ends_at from pgbaton._paused_until(queue.id, tenant, v_now) as p where pgbaton._is_read_committed()
    ), v_now) then
        return;
    end if;
    perform nextval('pgbaton.hold_seq'), pgbaton._record_pause();
    insert into pgbaton.timed_pause (paused_at, ends_at, queue_id, tenant, added_by)
    values (v_now, v_ends_at, queue.id, tenant, pg_current_xact_id())
    on conflict do nothing;
    if not found then  -- this transaction has paused it before; one such row is enough for older snapshots
        insert into pgbaton.timed_pause (paused_at, ends_at, queue_id, tenant)
        values (v_now, v_ends_at, queue.id, tenant);
    end if;
    perform pgbaton._audit(
        case when tenant = '' then 'pause_queue' else 'pause_tenant' end, queue.name, job_id, null,
        concat_ws(' ', nullif(tenant, ''), 'for', duration)
    );
end;
$$;
