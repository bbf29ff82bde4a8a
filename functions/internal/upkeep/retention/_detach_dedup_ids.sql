-- Prepares the dedup ids of jobs that are about to be erased, after which nothing else says what became of them. It
-- deletes the ids that are free, and those of the dead letters that the caller has detached. The others get the type
-- and tenant of their job. Ids come before spans in the lock order, so it skips those that a producer has locked.
-- The id of a successor goes back to its live predecessor, except where that may be another job of the key.
create or replace function pgbaton._detach_dedup_ids(job_ids bigint[])
returns void
language plpgsql volatile
as $$
declare
    v_has_dependencies constant boolean := pgbaton._has_dependencies_or_limits();
    v_ids record;  -- as parallel arrays
begin
    select
        array_agg(d.address) as addresses, array_agg(p.id) as predecessor_ids, array_agg(l.job_type) as job_types,
        array_agg(pgbaton._tenant_of(l.tags)) as tenants,
        array_agg(d.address) filter (where case
            when p.id is not null then false
            when (
                select true from pgbaton.job_history as h where pgbaton._covers(h.lo, h.hi, d.job_id)
                order by h.lo desc
                limit 1
            ) then pgbaton._frees_dedup_id(d.job_id)
            else true
        end) as free_addresses
    into v_ids
    from unnest(job_ids) as i (id)
    cross join lateral (select j.lane_id from pgbaton.job as j where j.id = i.id offset 0) as j
    cross join lateral (
        select n.queue_id, n.job_type, n.tags from pgbaton.lane as n where n.id = j.lane_id offset 0
    ) as l
    cross join lateral (
        select n.ctid as address, n.job_id from pgbaton.dedup as n
        where n.queue_id = l.queue_id and n.job_id = i.id
        for update skip locked
    ) as d
    cross join lateral (
        select max(n.id) as id from pgbaton._awaited_predecessors(d.job_id) as n
        where v_has_dependencies
            and (select q.policy from pgbaton.queue as q where q.id = l.queue_id) not in ('short', 'stately')
    ) as p;
    delete from pgbaton.dedup as d where d.ctid = any (v_ids.free_addresses);
    update pgbaton.dedup as d
    set job_id = coalesce(u.predecessor_id, d.job_id),
        erased_job_type = case when u.predecessor_id is null then u.job_type end,
        erased_tenant = case when u.predecessor_id is null then u.tenant end
    from unnest(v_ids.addresses, v_ids.predecessor_ids, v_ids.job_types, v_ids.tenants)
        as u (address, predecessor_id, job_type, tenant)
    where d.ctid = u.address;
end;
$$;
