-- The lanes and rings of these queues that pass _lane_matches, without the lanes of tenants. It hashes the job types,
-- so its cost is the sum of lanes and types, not their product. A queue's types in types_by_queue are among job_types.
create or replace function pgbaton._filter_lanes(
    queue_ids integer[], job_types text[], types_by_queue jsonb, tags text[]
)
returns pgbaton.lane[]
language plpgsql stable
as $$
declare
    v_ring_tags constant text[] := case
        when tags = '{}' then tags else array_remove(tags, 'tenant:' || pgbaton._tenant_of(tags))
    end;
begin
    return array(
        select l from pgbaton.lane as l
        where l.queue_id = any (queue_ids) and l.tenant = ''
            and l.tags @> case when pgbaton._is_tenant_lane(l.id) then v_ring_tags else _filter_lanes.tags end
            and case
                when types_by_queue ? l.queue_id::text then (l.queue_id, l.job_type) in (
                    select q.id, jsonb_array_elements_text(types_by_queue -> q.id::text)
                    from (select unnest(queue_ids) as id) as q
                )
                else job_types is null or l.job_type in (select unnest(job_types))
            end
    );
end;
$$;
