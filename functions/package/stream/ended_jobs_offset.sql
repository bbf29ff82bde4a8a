-- The offset up to which the stream of finished and failed jobs can be read, which is bounded by the oldest open
-- transaction. A job appears between two offsets once for each time that it finished or failed, however late its
-- transaction commits, and also if a crash or failover has lost transactions whose ids were then used again.
-- after: the offset already read. It is returned unchanged if no job has finished since then in the queue (null for all
-- that the caller may monitor). {} is the beginning; null (the default) returns the offset after everything that has
-- finished by now.
--
-- Reads what finished or failed since an hour before after, and what vacuum has not summarized yet.
-- Raises PB001, PB009, 22023 for an invalid offset, or 55000 for an offset of another server, or if retention has
-- deleted jobs that finished since after.
create or replace function pgbaton.ended_jobs_offset(after jsonb default null, queue text default null)
returns jsonb
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
set jit = off
as $$
declare
    -- Read the clock first, so that every transaction with the next xid or a later one got it after this time.
    v_now constant bigint := pgbaton._micros(pgbaton._now());
    v_oldest constant bigint := pg_snapshot_xmin(pg_current_snapshot())::text::bigint;
    v_next constant bigint := pgbaton._next_xid();
    v_queue_ids constant integer[] := pgbaton._queue_filter(queue, 'monitor');
    v_until jsonb;
    v_ended record;
    v_read_until bigint;
begin
    if after is null then
        v_until := jsonb_build_object('xid', v_next, 'at', v_now, 'next_xid', v_next, 'next_at', v_now);
        return v_until || jsonb_build_object('finished_at', greatest(v_now, pgbaton._last_finish(v_until)));
    end if;
    perform pgbaton._check_offset('after', after);
    if v_oldest < (after ->> 'xid')::bigint then
        return after;
    end if;

    -- xid: all older transactions have ended. at: a time before the transaction xid began. It comes from an earlier
    -- offset, which recorded the next xid and its own time as next_xid and next_at.
    if v_oldest >= coalesce((after ->> 'next_xid')::bigint, 0) then
        v_until := jsonb_build_object(
            'xid', v_oldest, 'at', (after ->> 'next_at')::bigint, 'next_xid', v_next, 'next_at', v_now
        );
    else
        v_until := after || jsonb_build_object('xid', v_oldest);
    end if;
    v_until := jsonb_strip_nulls(v_until - 'finished_at');
    select
        pgbaton._micros(max(e.ended_at)) as last_at,
        bool_or(v_queue_ids is null or e.queue_id = any (v_queue_ids)) as has_jobs
    into v_ended
    from pgbaton._finished_between(after, v_until) as e;
    -- After the scan, so that it covers what retention deleted before that.
    perform pgbaton._check_retained(after, v_queue_ids, 0);

    -- The offset stays unchanged while no job finishes, but must not fall so far behind that 32-bit xids wrap around.
    if v_oldest - coalesce((after ->> 'xid')::bigint, 0) > 16777216 or v_ended.has_jobs then
        -- finished_at: no job before the offset finished later. It comes from the jobs, so that it also holds when the
        -- clock was set back. Offsets of earlier versions have none.
        v_read_until := case
            when after ? 'finished_at' then (after ->> 'finished_at')::bigint
            when after ? 'xid' then pgbaton._last_finish(after)
            else 0
        end;
        return jsonb_strip_nulls(
            v_until || jsonb_build_object('finished_at', greatest(v_read_until, v_ended.last_at))
        );
    end if;
    return after;
end;
$$;
