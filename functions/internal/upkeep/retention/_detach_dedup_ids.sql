-- Prepares the dedup ids of jobs that are about to be erased, after which nothing else says what became of them. It
-- deletes the ids that are free, and those of the dead letters that the caller has detached. The others get the type
-- and tenant of their job. Ids come before spans in the lock order, so it skips those that a producer has locked.
-- The id of a successor goes back to its live predecessor, except where that may be another job of the key.
create or replace function pgbaton._detach_dedup_ids(job_ids bigint[])
returns void
language plpgsql volatile
as $$
declare
    v_id record;
    v_predecessor_id bigint;
begin
    for v_id in
        select d.address, d.job_id, l.queue_id, l.job_type, l.tags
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
    loop
        if pgbaton._has_dependencies_or_limits() then
            select max(p.id) into v_predecessor_id from pgbaton._awaited_predecessors(v_id.job_id) as p
            where (select q.policy from pgbaton.queue as q where q.id = v_id.queue_id) not in ('short', 'stately');
        end if;
        if v_predecessor_id is not null then
            update pgbaton.dedup as d set job_id = v_predecessor_id where d.ctid = v_id.address;
        elsif pgbaton._frees_dedup_id(v_id.job_id) or pgbaton._state_of(v_id.job_id) is null then
            delete from pgbaton.dedup as d where d.ctid = v_id.address;
        else
            update pgbaton.dedup as d
            set erased_job_type = v_id.job_type, erased_tenant = pgbaton._tenant_of(v_id.tags)
            where d.ctid = v_id.address;
        end if;
    end loop;
end;
$$;
