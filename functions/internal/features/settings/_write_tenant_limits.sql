-- Applies the changes of set_tenant_limits to a tenant, or (empty) to the default. With a null the tenant inherits that
-- limit, unless unlimited names it.
create or replace function pgbaton._write_tenant_limits(
    queue pgbaton.queue, tenant text, changes jsonb, unlimited text[]
)
returns void
language plpgsql volatile
as $$
declare
    v_default constant pgbaton.tenant_limit := (select l from pgbaton._tenant_limit(queue.id, '') as l);
    v_old pgbaton.tenant_limit := (select l from pgbaton._tenant_limit(queue.id, tenant) as l);
    v_new pgbaton.tenant_limit;
begin
    if v_old.tenant is distinct from tenant then
        v_old := row(
            queue.id, v_default.max_running, v_default.rate_count, v_default.rate_interval, tenant, tenant <> '',
            tenant <> ''
        );
    end if;
    v_new := jsonb_populate_record(v_old, changes);
    if tenant <> '' and changes ? 'max_running' then
        v_new.inherits_max_running := v_new.max_running is null and ('max_running' = any (unlimited)) is not true;
    end if;
    if tenant <> '' and changes ?| '{rate_count,rate_interval}' then
        v_new.inherits_rate := v_new.rate_count is null and ('rate_count' = any (unlimited)) is not true;
    end if;
    perform pgbaton._check_tenant(queue, coalesce(nullif(tenant, ''), 'default'));
    if v_new.max_running is not null then
        perform pgbaton._check_max_rows('max_running', v_new.max_running, 1000);
    end if;
    perform pgbaton._check_rate('rate', v_new.rate_count, v_new.rate_interval, null, 1000000);
    perform pgbaton._lock_queue_limits(queue.name, case when not exists (
        select from pgbaton.tenant_limit as l where l.queue_id = queue.id and l.max_running is not null
    ) then v_new.max_running end, (
        select l.size from pgbaton.queue_limit as l where l.queue_id = queue.id and l.kind = 'key'  -- unchanged
    ));
    if v_new.inherits_max_running then
        v_new.max_running := v_default.max_running;
    end if;
    if v_new.inherits_rate then
        v_new.rate_count := v_default.rate_count;
        v_new.rate_interval := v_default.rate_interval;
    end if;
    if v_new is not distinct from v_old then
        return;
    end if;
    delete from pgbaton.tenant_limit as l where l.queue_id = queue.id and l.tenant = v_new.tenant;
    insert into pgbaton.tenant_limit
    select (v_new).*
    where not (v_new.inherits_max_running and v_new.inherits_rate)
        and (tenant <> '' or num_nonnulls(v_new.max_running, v_new.rate_count) > 0);
    if found and num_nonnulls(v_new.max_running, v_new.rate_count) > 0 then
        perform pgbaton._warn_of_older_jobs(queue, nullif(tenant, ''));
    end if;
    if tenant = '' then
        update pgbaton.tenant_limit as l
        set max_running = case when l.inherits_max_running then v_new.max_running else l.max_running end,
            rate_count = case when l.inherits_rate then v_new.rate_count else l.rate_count end,
            rate_interval = case when l.inherits_rate then v_new.rate_interval else l.rate_interval end
        where l.queue_id = queue.id and (l.inherits_max_running or l.inherits_rate);
    end if;
    update pgbaton.queue as q set is_limited = pgbaton._has_limits(q.id) where q.id = v_new.queue_id;
    perform nextval('pgbaton.edge_seq'), nextval('pgbaton.hold_seq');
    perform pgbaton._apply_tenant_limits(queue.id, nullif(tenant, ''));
    perform pgbaton._wake_queues(array[queue.id]);
end;
$$;
