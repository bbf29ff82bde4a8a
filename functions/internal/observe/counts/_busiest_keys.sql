-- Twice max_rows candidates for the keys of a queue with the most waiting jobs, and their counts. Above 500 waiting
-- spans they come from a sample, and counts of 1,000 or more are estimates.
create or replace function pgbaton._busiest_keys(queue_id integer, max_rows integer)
returns table (singleton_key text, jobs bigint)
language plpgsql stable
as $$
declare
    v_cap constant integer := 1000;
    v_few constant integer := 500;
begin
    return query
    with few as materialized (
        -- A sample could miss a small backlog in a large table altogether, so that is counted in full.
        select n.singleton_key, n.hi - n.lo + 1 as jobs from only pgbaton.span as n
        where n.queue_id = _busiest_keys.queue_id and n.state = 'waiting'
        limit v_few
    ), candidates as (
        select s.singleton_key, sum(s.jobs)::bigint as jobs
        from (
            select f.* from few as f where (select count(*) from few) < v_few
            union all
            select n.singleton_key, n.jobs from pgbaton._sampled_spans() as n
            where (select count(*) from few) = v_few and n.queue_id = _busiest_keys.queue_id and n.state = 'waiting'
        ) as s
        group by s.singleton_key
        order by 2 desc, 1
        limit 2 * max_rows
    )
    select c.singleton_key, greatest(w.jobs, case when w.jobs >= v_cap then c.jobs end)
    from candidates as c
    cross join lateral pgbaton._waiting_count(queue_id, c.singleton_key, v_cap) as w (jobs);
end;
$$;
