-- Whether a tenant (empty: the whole queue) has a claimable job that passes the filter of _lane_matches.
create or replace function pgbaton._has_jobs_for(
    queue_id integer, tenant text, job_types text[], types_by_queue jsonb, tags text[]
)
returns boolean
language plpgsql stable
as $$
begin
    return exists (
        select from (
            select n.* from pgbaton.lane as n
            where n.queue_id = _has_jobs_for.queue_id and n.tenant = _has_jobs_for.tenant
            union all
            select n.* from pgbaton.lane as n
            where n.queue_id = _has_jobs_for.queue_id and n.tenant <> '' and _has_jobs_for.tenant = ''
        ) as l
        where pgbaton._lane_matches(l.queue_id, l.job_type, l.tags, job_types, types_by_queue, _has_jobs_for.tags)
            and exists (select from pgbaton.claimable_span as c where c.lane_id = l.id offset 0)
    );
end;
$$;
