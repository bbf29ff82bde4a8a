-- Creates a lane of a tenant, and its ring if there is none, and returns its id. Raises 22004, 22023 or PB010.
create or replace function pgbaton._add_tenant_lane(
    queue pgbaton.queue, priority integer, job_type text, tags text[], tenant text
)
returns integer
language plpgsql volatile
as $$
declare
    v_ring_tags constant text[] := array_remove(tags, 'tenant:' || tenant);
    v_ring_id integer;
    v_lane_id integer;
begin
    perform pgbaton._check_labels(job_type, tags);
    perform pgbaton._check_tenant_tags(queue, tags);
    select l.id into v_ring_id
    from pgbaton.lane as l
    where l.queue_id = queue.id and l.tenant = '' and l.priority = _add_tenant_lane.priority
        and l.job_type = _add_tenant_lane.job_type and l.tags = v_ring_tags and pgbaton._is_tenant_lane(l.id) is true
    order by abs(l.id)
    limit 1;
    if not found then
        v_ring_id := pgbaton._add_lane(queue, priority, job_type, v_ring_tags, is_ring => true);
    end if;
    insert into pgbaton.lane (id, queue_id, priority, job_type, tags, tenant, ring_id) overriding system value
    values (-nextval('pgbaton.lane_id_seq'), queue.id, priority, job_type, tags, tenant, v_ring_id)
    returning id into v_lane_id;
    return v_lane_id;
end;
$$;
