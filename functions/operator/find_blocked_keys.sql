-- Ids of the jobs that block a key in a queue (null for all), up to max_rows (at most 1,000): first failed jobs,
-- longest blocked first, then jobs that await a retry, soonest first. Pass the ids to list_blocked_keys for the columns
-- of blocked_keys. For paused keys, see list_paused_keys.
-- key_part: only keys that contain this text.
--
-- One call examines 1,000 dead letters of each queue that has keys, and 1,000 delayed jobs.
-- job_ids: may be fewer than max_rows, even none, although there are more.
-- next_after: pass it as after to continue; null when there are no more.
-- May be null: next_after.
-- Raises PB001 or 22023.
create or replace function pgbaton.find_blocked_keys(
    queue text default null, key_part text default null, max_rows integer default 50, after text default null,
    out job_ids bigint[], out next_after text
)
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue_ids constant integer[] := pgbaton._queue_filter(queue, 'operate');
    v_examined pgbaton.blocked_place[];
    v_found pgbaton.blocked_place[];
begin
    perform pgbaton._check_max_rows('max_rows', max_rows, 1000);
    if key_part = '' then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'key_part is empty',
            hint = 'Pass a part of a key, or leave it out.';
    end if;
    v_examined := pgbaton._next_holders(pgbaton._parse_holder_cursor(after), v_queue_ids, 1000);
    v_found := array(
        select row(p.state, p.at, p.queue_id, p.changed_at, p.lo, p.held_key)::pgbaton.blocked_place
        from unnest(v_examined) with ordinality as p
        where position(coalesce(key_part, '') in p.held_key) > 0
        order by p.ordinality
        limit max_rows + 1
    );
    job_ids := array(select p.lo from unnest(v_found[:max_rows]) with ordinality as p order by p.ordinality);
    next_after := pgbaton._format_holder_cursor(case
        when cardinality(v_found) > max_rows then v_found[max_rows]
        when cardinality(v_examined) >= 1000 then v_examined[cardinality(v_examined)]
    end);
end;
$$;
