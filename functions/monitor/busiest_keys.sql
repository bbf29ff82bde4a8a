-- The keys of a queue with the most waiting jobs, the largest backlog first, up to max_rows (at most 100). Reads a
-- sample of about 500 pages to choose them, so in a large backlog it can miss a key with a small share, and counts of
-- 1,000 or more are estimates. fifo_stats is exact and reads all live jobs. Raises PB001, PB009, 22004 or 22023.
create or replace function pgbaton.busiest_keys(queue text, max_rows integer default 10)
returns setof pgbaton.key_backlog
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
    v_cap constant integer := 1000;
    v_few constant integer := 500;
    v_keys pgbaton.key_backlog[];
    v_spans bigint;
begin
    perform pgbaton._require_action(v_queue, 'monitor');
    perform pgbaton._check_max_rows('max_rows', max_rows, 100);
    -- A sample could miss a small backlog in a large table altogether, so that is counted in full.
    select array_agg(row(k.singleton_key, k.jobs, null, null)::pgbaton.key_backlog), sum(k.spans) into v_keys, v_spans
    from (
        select s.singleton_key, sum(s.jobs) as jobs, count(*) as spans
        from (
            select n.singleton_key, n.hi - n.lo + 1 as jobs from only pgbaton.span as n
            where n.queue_id = v_queue.id and n.state = 'waiting'
            limit v_few
        ) as s
        group by s.singleton_key
    ) as k;
    if v_spans = v_few then
        v_keys := array(
            select row(n.singleton_key, sum(n.jobs), null, null)::pgbaton.key_backlog from pgbaton._sampled_spans() as n
            where n.queue_id = v_queue.id and n.state = 'waiting'
            group by n.singleton_key
            order by sum(n.jobs) desc, n.singleton_key
            limit 2 * max_rows
        );
    end if;
    return query
    select c.singleton_key, greatest(w.jobs, case when w.jobs >= v_cap then c.jobs end), h.lo, h.state
    from (
        select k.singleton_key, k.waiting_count as jobs from unnest(v_keys) as k
        order by 2 desc, 1
        limit 2 * max_rows
    ) as c
    cross join lateral pgbaton._waiting_count(v_queue.id, c.singleton_key, v_cap) as w (jobs)
    cross join lateral pgbaton._key_holder(v_queue.id, c.singleton_key) as h
    order by 2 desc, 1
    limit max_rows;
end;
$$;
