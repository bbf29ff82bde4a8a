-- Stores the results of those of job_ids that are in these completed spans, before their answers are recorded. results
-- is parallel to job_ids, and a job's first one counts. Raises PB011 for any of them, stored or not.
create or replace function pgbaton._store_results(spans pgbaton.span[], job_ids bigint[], results jsonb[])
returns void
language plpgsql volatile
as $$
begin
    perform pgbaton._check_results(results);
    -- Functions in a select list store no rows, unlike those after from.
    insert into pgbaton.job_report as r (job_id, day, result)
    select distinct on (i.id) i.id, s.day, i.result
    from (
        select unnest(job_ids) as id, unnest(results) as result, generate_series(1, cardinality(job_ids)) as ordinal
    ) as i
    inner join (
        select generate_series((u.span).lo, (u.span).hi) as id, (u.span).day from (select unnest(spans) as span) as u
    ) as s on s.id = i.id
    where i.result is not null
    order by i.id, i.ordinal
    on conflict on constraint job_report_pkey do update set result = excluded.result;
end;
$$;
