-- Every cause that keeps a job stuck: its own, and those of the jobs that it waits for directly or indirectly, nearest
-- first. Omits a cause whose first action is among those in told. Does not follow blockers into queues that the caller
-- may not operate.
create or replace function pgbaton._causes_upstream(job_id bigint, told jsonb)
returns setof pgbaton.cause
language plpgsql volatile
as $$
declare
    v_operated_ids constant integer[] := pgbaton._allowed_queues('operate');
    v_job_ids bigint[];
    v_causes pgbaton.cause[];
    v_fact text;
begin
    with recursive upstream as (
        select job_id as id
        union
        select b.blocker_id
        from upstream as u
        cross join lateral pgbaton._blockers_of(u.id) as b
        where v_operated_ids is null or (pgbaton._live_span(b.blocker_id)).queue_id = any (v_operated_ids)
    )
    select array(select u.id from upstream as u limit 10001) into v_job_ids;
    v_causes := array(
        select d.cause
        from (
            select distinct on ((w.cause).sentence) w.cause, j.distance, w.ordinal
            from unnest(v_job_ids) with ordinality as j (id, distance)
            cross join lateral (
                select c as cause, row_number() over () as ordinal from pgbaton._causes_stuck(j.id, v_operated_ids) as c
            ) as w
            where not told @> jsonb_build_array((w.cause).actions -> 0)
            order by (w.cause).sentence, j.distance, w.ordinal
        ) as d
        order by d.distance, d.ordinal
    );
    return query select c.* from unnest(v_causes[1:20]) as c;
    foreach v_fact in array array_remove(array[
        case when cardinality(v_causes) > 20 then format('There are %s more causes', cardinality(v_causes) - 20) end,
        case when cardinality(v_job_ids) > 10000 then 'Only the nearest 10000 jobs that it waits for were checked' end
    ], null) loop
        return next pgbaton._cause('more', job_id, null, v_fact, v_fact || '.');
    end loop;
end;
$$;
