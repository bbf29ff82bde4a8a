-- The current state of a key: whether it is paused, the job that holds it, and the first max_rows (up to 1,000) jobs
-- that wait behind it, in key order. Reads at most 10,000 rows to count them, so a waiting_count of 10,000 or more is a
-- lower bound. An unknown key has no holder and no waiting jobs, and neither has a key of a policy that does not order
-- jobs. list_jobs returns the rows for these ids, and find_jobs finds the finished jobs of a key.
-- max_rows: the most ids of waiting jobs to return.
-- Raises PB001, PB009, 22004 or 22023.
create or replace function pgbaton.get_key(queue text, singleton_key text, max_rows integer default 50)
returns pgbaton.key_info
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
begin
    perform pgbaton._require_action(v_queue, 'monitor');
    perform pgbaton._check_max_rows('max_rows', max_rows, 1000);
    if coalesce(singleton_key, '') = '' then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'singleton_key is null or empty',
            hint = 'Pass the key that the jobs were enqueued with.';
    end if;
    return row(
        v_queue.name, singleton_key, v_queue.policy,
        (
            select k.paused_at from pgbaton.paused_key as k
            where k.queue_id = v_queue.id and k.singleton_key = get_key.singleton_key
        ),
        (pgbaton._key_holder(v_queue.id, singleton_key)).lo,
        pgbaton._waiting_count(v_queue.id, singleton_key, 10000),
        array(
            select g.id
            from (
                select s.lo, s.hi, s.key_position from only pgbaton.span as s
                where s.queue_id = v_queue.id and s.singleton_key = get_key.singleton_key and s.state = 'waiting'
                order by s.key_position
                limit max_rows
            ) as w
            cross join lateral generate_series(w.lo, w.hi) as g (id)
            order by w.key_position, g.id
            limit max_rows
        ),
        pgbaton._why_key_locked(v_queue, singleton_key)
    );
end;
$$;
