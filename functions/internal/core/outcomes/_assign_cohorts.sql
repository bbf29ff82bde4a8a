-- Divides these distinct jobs into up to ten new cohorts, numbered in the order given, and returns the number of jobs.
create or replace function pgbaton._assign_cohorts(job_ids bigint[])
returns integer
language plpgsql volatile
as $$
begin
    with tenths as (
        select j.id, ntile(10) over (order by j.ordinal) as tenth
        from unnest(job_ids) with ordinality as j (id, ordinal)
    ), cohorts as materialized (
        select nextval('pgbaton.cohort_seq') as cohort, c.ids
        from (select array_agg(t.id) as ids from tenths as t group by t.tenth order by t.tenth offset 0) as c
    )
    insert into pgbaton.suspect_job (job_id, cohort)
    select j.id, c.cohort from cohorts as c cross join lateral unnest(c.ids) as j (id)
    order by j.id
    on conflict on constraint suspect_job_pkey do update set cohort = excluded.cohort;
    return cardinality(job_ids);
end;
$$;
