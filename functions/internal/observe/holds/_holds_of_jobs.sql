-- All that holds each of these live jobs: its own state, the rate of its key, and the pauses and limits of its queue
-- and tenant. Of those, a job that is not due gets the ones that last at least as long as its delay. A due job can also
-- wait for another session. If nothing else holds it, the one row concerns the workers. Under limits alone, such a row
-- follows if the job's workers would miss the next start. The workers are read once for all jobs.
-- ordinal: the job's place in the arrays. rank: the hold's place among those of the job. since: when the hold began or,
-- if that is not stored, when the job began to wait. until: when it ends, if known.
create or replace function pgbaton._holds_of_jobs(job_ids bigint[], spans pgbaton.span[], at timestamptz)
returns table (ordinal integer, rank bigint, hold text, since timestamptz, until timestamptz)
language plpgsql volatile
as $$
begin
    return query
    with own as materialized (
        select j.ordinal, (j.span).lane_id, h.*
        from (select unnest(job_ids) as id, unnest(spans) as span, generate_subscripts(job_ids, 1) as ordinal) as j
        cross join lateral pgbaton._own_holds(j.id, j.span, at)
            with ordinality as h (hold, since, until, limited_by, rank)
    ), lanes as materialized (
        select
            coalesce(array_agg(o.lane_id), '{}') as ids,
            coalesce(array_agg(o.lane_id) filter (where o.limited_by is null), '{}') as open_ids,
            jsonb_object_agg(o.lane_id, o.limited_by) filter (where o.limited_by is not null) as limits
        from own as o
        where o.hold is null
    )
    select o.ordinal, o.rank, h.hold, o.since, coalesce(o.until, l.until)
    from own as o
    left join pgbaton._filling_lanes((select n.open_ids from lanes as n), at) as l
        on l.lane_id = o.lane_id and o.hold is null and o.limited_by is null
    left join pgbaton._worker_holds((select n.ids from lanes as n), (select n.limits from lanes as n), at) as w
        on w.lane_id = o.lane_id
    cross join lateral (
        select coalesce(o.hold, case
            when o.limited_by is not null then w.hold_at_limit when l.until is not null then 'list' else w.hold
        end)
    ) as h (hold)
    where h.hold is not null;
end;
$$;
