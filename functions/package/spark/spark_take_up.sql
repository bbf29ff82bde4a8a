-- For map_rows: gives a call's tag to those of these jobs of the queue that are live, and to the jobs ahead of them in
-- their keys. Returns how many lacked it. Another producer's job is left alone, unless you may monitor the queue.
-- tag: "map_rows:", 16 hexadecimal digits for the call's version, and up to 16 for its columns. It replaces that of
-- another call.
-- Raises PB001, PB003 (a job is running under another version), PB009, PB010 (too many lanes), 22004, 22023 or 2202E.
create or replace function pgbaton.spark_take_up(queue text, job_ids bigint[], tag text)
returns bigint
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._lock_queue_shared(queue);
    v_readable constant int8multirange := pgbaton._readable_jobs(v_queue.id);
begin
    perform pgbaton._check_ids(job_ids);
    if (tag ~ '^map_rows:[0-9a-f]{16,32}$') is not true then
        raise exception using
            errcode = case when tag is null then 'null_value_not_allowed' else 'invalid_parameter_value' end,
            message = format('tag is %s', pgbaton._quoted(tag)),
            hint = 'Pass "map_rows:" and 16 to 32 hexadecimal digits.';
    end if;
    return pgbaton._retag_rows(v_queue, array(
        with named as materialized (
            select
                s.lane_id, greatest(s.lo, r.first) as lo, least(s.hi, r.last) as hi, s.singleton_key,
                case when s.state = 'waiting' then s.key_position + least(s.hi, r.last) - s.lo end as last_position
            from pgbaton._id_runs(job_ids) as r
            cross join lateral (
                select n.* from pgbaton.span as n where pgbaton._overlaps(n.lo, n.hi, r.first, r.last) offset 0
            ) as s
            where s.queue_id = v_queue.id
        ), wanted as materialized (
            select n.lane_id, n.lo, n.hi from named as n
            union all
            select a.lane_id, a.lo, a.hi
            from (
                select n.singleton_key, max(n.last_position) as last_position from named as n
                where n.last_position is not null
                group by n.singleton_key
            ) as k
            cross join lateral (
                select s.lane_id, s.lo, s.hi from only pgbaton.span as s
                where s.queue_id = v_queue.id and s.singleton_key = k.singleton_key and s.slot is not null
                union all
                select s.lane_id, s.lo, least(s.hi, s.lo + k.last_position - s.key_position)
                from only pgbaton.span as s
                where s.queue_id = v_queue.id and s.singleton_key = k.singleton_key and s.state = 'waiting'
                    and s.key_position < k.last_position
                offset 0
            ) as a
        )
        select distinct g.id from wanted as w
        cross join lateral (select n.tags from pgbaton.lane as n where n.id = w.lane_id offset 0) as l
        cross join lateral generate_series(w.lo, w.hi) as g (id)
        where spark_take_up.tag <> all (l.tags) and g.id <@ v_readable
    ), tag);
end;
$$;
