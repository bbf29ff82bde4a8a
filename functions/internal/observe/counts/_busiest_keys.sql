-- Twice max_rows candidates for the keys of a queue with the most waiting jobs, and their counts. Above 500 waiting
-- spans they come from a sample, and counts of 1,000 or more are estimates.
create or replace function pgbaton._busiest_keys(queue_id integer, max_rows integer)
returns table (singleton_key text, jobs bigint)
language plpgsql stable
as $$
declare
    v_cap constant integer := 1000;
    v_few constant integer := 500;
    -- A sample could miss a small backlog in a large table altogether, so that is counted in full.
    v_is_small constant boolean := not exists (
        select from only pgbaton.span as n where n.queue_id = _busiest_keys.queue_id and n.state = 'waiting'
        offset v_few - 1
    );
begin
    return query
    with candidates as (
        select n.singleton_key, sum(n.hi - n.lo + 1)::bigint as jobs from only pgbaton.span as n
        where v_is_small and n.queue_id = _busiest_keys.queue_id and n.state = 'waiting'
        group by n.singleton_key
        union all
        (
            select n.singleton_key, sum(n.jobs)::bigint from pgbaton._sampled_spans() as n
            where not v_is_small and n.queue_id = _busiest_keys.queue_id and n.state = 'waiting'
            group by n.singleton_key
            order by 2 desc, 1
            limit 2 * max_rows
        )
        order by 2 desc, 1
        limit 2 * max_rows
    )
    select c.singleton_key, greatest(w.jobs, case when w.jobs >= v_cap then c.jobs end)
    from candidates as c
    cross join lateral pgbaton._waiting_count(queue_id, c.singleton_key, v_cap) as w (jobs);
end;
$$;
