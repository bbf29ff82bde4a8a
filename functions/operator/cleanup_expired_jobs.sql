-- Removes completed jobs that finished more than ttl ago, except those that other jobs wait for, and returns how many.
-- Retention does this automatically; use this function to remove jobs sooner. Reads all history older than that.
-- ttl: how long ago they must have finished; above 0.
-- Raises 22004 or 22023.
create or replace function pgbaton.cleanup_expired_jobs(ttl interval)
returns bigint
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('operate');
    v_before timestamptz;
    v_ids bigint[];
begin
    if ttl is null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'ttl is null',
            hint = 'Pass how long completed jobs are kept, for example ''7 days''.';
    end if;
    perform pgbaton._check_duration('ttl', ttl, false);
    v_before := pgbaton._add_interval(pgbaton._now(), -ttl);
    v_ids := array(
        select g.id
        from pgbaton.job_history as h
        cross join lateral generate_series(h.lo, h.hi) as g (id)
        where h.state = 'completed' and h.finished_at < v_before and h.day <= pgbaton._day(v_before)
            and (v_allowed is null or h.queue_id = any (v_allowed))
    );
    loop
        v_ids := array(select unnest(v_ids) except select unnest(pgbaton._awaited_jobs(v_ids)));
        begin
            perform pgbaton._erase_jobs(v_ids);
            perform pgbaton._refuse_awaited(v_ids);
            exit;
        exception when sqlstate 'PB003' then
            continue;  -- a child was added to one of them concurrently
        end;
    end loop;
    return cardinality(v_ids);
end;
$$;
