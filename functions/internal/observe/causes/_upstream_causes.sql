-- The _operator_causes of a job and of those that it waits for directly or indirectly, nearest first. Omits those
-- whose action a cause in told already has. Does not follow blockers into queues that the caller may not operate.
create or replace function pgbaton._upstream_causes(job_id bigint, queue text, told pgbaton.wait_cause[])
returns setof pgbaton.wait_cause
language plpgsql volatile
as $$
declare
    v_operated_ids constant integer[] := pgbaton._allowed_queues('operate');
    v_job_ids bigint[];
    v_causes pgbaton.wait_cause[];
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
            select distinct on ((w.cause).queue, (w.cause).headline) w.cause, j.distance, w.ordinal
            from unnest(v_job_ids) with ordinality as j (id, distance)
            cross join lateral (
                select c as cause, row_number() over () as ordinal
                from pgbaton._operator_causes(j.id, v_operated_ids) as c
            ) as w
            -- A worker's pause ends by itself, so it must not hide that of an operator.
            where ((w.cause).action, (w.cause).arguments) not in (
                select t.action, t.arguments from unnest(told) as t
                where t.action is not null and t.kind <> 'queue pause'
            )
            order by (w.cause).queue, (w.cause).headline, j.distance, w.ordinal
        ) as d
        order by d.distance, d.ordinal
    );
    return query select c.* from unnest(v_causes[1:20]) as c;
    if cardinality(v_causes) > 20 then
        return next pgbaton._wait_cause(
            'more', job_id, queue, 'Not listed: ' || pgbaton._count_text(cardinality(v_causes) - 20, 'more cause')
        );
    end if;
    if cardinality(v_job_ids) > 10000 then
        return next pgbaton._wait_cause(
            'more', job_id, queue, 'Only the nearest 10000 jobs that it waits for were checked'
        );
    end if;
end;
$$;
