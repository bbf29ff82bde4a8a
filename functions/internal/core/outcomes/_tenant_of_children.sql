-- The tag of the tenant of one of a job's children; empty if that child has none, or there is no child.
-- Must stay inlinable.
create or replace function pgbaton._tenant_of_children(parent_id bigint)
returns table (tag text)
language sql stable
as $$
    select coalesce((
        select (
            select 'tenant:' || l.tenant from pgbaton.lane as l
            where l.id = (select j.lane_id from pgbaton.job as j where j.id = e.child_id) and l.tenant <> ''
        )
        from pgbaton.job_edge as e
        where e.parent_id = _tenant_of_children.parent_id
        limit 1
    ), '') collate "default"
$$;
