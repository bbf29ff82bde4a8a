-- The id of the oldest lane with these labels, which is created if there is none. Raises what _add_lane raises.
create or replace function pgbaton._lane_id(
    queue pgbaton.queue, priority integer, job_type text, tags text[]
)
returns integer
language plpgsql volatile
as $$
declare
    v_tags constant text[] := case when tags = '{}' then tags else pgbaton._normalize_tags(tags) end;
    v_tenant constant text := case when queue.has_tenants then pgbaton._tenant_of(v_tags) else '' end;
    v_lane_id integer;
begin
    select l.id into v_lane_id
    from pgbaton.lane as l
    where l.queue_id = queue.id and l.tenant = v_tenant and l.priority = _lane_id.priority
        and l.job_type = _lane_id.job_type and l.tags = v_tags
        and (pgbaton._is_common_lane(l.id) or l.ring_id is not null)
    order by abs(l.id)
    limit 1;
    if found then
        return v_lane_id;
    elsif v_tenant <> '' then
        return pgbaton._add_tenant_lane(queue, priority, job_type, v_tags, v_tenant);
    end if;
    return pgbaton._add_lane(queue, priority, job_type, v_tags);
end;
$$;
