-- Sends the warning 01B03 if ready jobs have the tag of this tenant (null: any jobs), but are older than the queue's
-- tenants. They have no tenant, so its pause and limits do not hold them.
create or replace function pgbaton._warn_of_older_jobs(queue pgbaton.queue, tenant text)
returns void
language plpgsql volatile
as $$
declare
    v_event_floor constant bigint := pgbaton._event_floor();
begin
    perform from pgbaton.lane as l
    where l.queue_id = queue.id and l.tenant = '' and case
        when pgbaton._is_common_lane(l.id) and (pgbaton._tenant_of(l.tags) <> _warn_of_older_jobs.tenant) is not true
            then (select h.head from pgbaton._tenant_lane_head(l.id, v_event_floor) as h) is not null
    end
    limit 1;
    if found then
        raise warning using
            errcode = '01B03',
            message = format(
                'queue "%s" has jobs from before set_tenant_mode, which no pause or limit of a tenant holds', queue.name
            ),
            hint = 'Until they have run, use pause_queue or set_queue_limits.';
    end if;
end;
$$;
