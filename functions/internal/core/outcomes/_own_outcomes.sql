-- As job_outcomes, for the jobs that carry this header in queues in which the caller may enqueue. A replaced job has
-- the outcome of its last replacement if that carries the header too.
create or replace function pgbaton._own_outcomes(job_ids bigint[], result_header jsonb)
returns setof pgbaton.job_outcome
language plpgsql stable
as $$
declare
    v_ids bigint[];
    v_last_ids bigint[];
    v_own_ids bigint[];
begin
    perform pgbaton._check_ids(job_ids);
    select array_agg(i.id order by i.ordinal), array_agg(pgbaton._replacement_of(i.id) order by i.ordinal)
    into v_ids, v_last_ids
    from (
        select u.id, min(u.ordinal) as ordinal from unnest(job_ids) with ordinality as u (id, ordinal) group by u.id
    ) as i;
    v_own_ids := array(
        select i.id from unnest(pgbaton._granted_ids(v_ids || v_last_ids, 'enqueue')) as i (id)
        where exists (
            select from pgbaton.job as j where j.id = i.id and (j.options).headers @> result_header offset 0
        )
    );
    return query
    with asked as materialized (
        select
            u.id, u.ordinal,
            case when u.id in (select unnest(v_own_ids)) and u.last_id in (select unnest(v_own_ids))
                then u.last_id else u.id end as shown_id
        from unnest(v_ids, v_last_ids) with ordinality as u (id, last_id, ordinal)
    )
    select a.id, o.state, o.resolution, o.result, o.error_message, o.ended_at
    from asked as a
    cross join lateral pgbaton._job_outcomes(
        array[a.shown_id], case when a.id in (select unnest(v_own_ids)) then array[a.shown_id] else '{}' end
    ) as o
    order by a.ordinal;
end;
$$;
