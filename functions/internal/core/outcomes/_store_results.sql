-- Stores the results of those of job_ids that are in these completed spans, before their answers are recorded. results
-- is parallel to job_ids, and a job's first one counts. Raises PB011 for any of them, stored or not.
create or replace function pgbaton._store_results(spans pgbaton.span[], job_ids bigint[], results jsonb[])
returns void
language plpgsql volatile
as $$
begin
    perform pgbaton._check_results(results);
    insert into pgbaton.job_report as r (job_id, day, result)
    select distinct on (i.id) i.id, s.day, i.result
    from unnest(job_ids, results) with ordinality as i (id, result, ordinal)
    inner join (
        select g.id, u.day from unnest(spans) as u cross join lateral generate_series(u.lo, u.hi) as g (id)
    ) as s on s.id = i.id
    where i.result is not null
    order by i.id, i.ordinal
    on conflict on constraint job_report_pkey do update set result = excluded.result;
end;
$$;
