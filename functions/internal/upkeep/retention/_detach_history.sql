-- Removes jobs from their history spans. The rest of each span is inserted again with the id of the transaction that
-- finished it, so that streams do not report it twice.
create or replace function pgbaton._detach_history(job_ids bigint[])
returns void
language plpgsql volatile
as $$
declare
    v_first_ids bigint[];
    v_last_ids bigint[];
    v_addresses tid[];
begin
    select array_agg(r.first), array_agg(r.last) into v_first_ids, v_last_ids from pgbaton._id_runs(job_ids) as r;
    v_addresses := pgbaton._lock_history_rows(v_first_ids, v_last_ids, look_back => 63);
    with whole as (
        delete from pgbaton.job_history as h
        where h.ctid = any (v_addresses)
        returning h.*, coalesce(h.first_xid, pgbaton._row_xid(h.xmin)) as xid
    ), kept as (
        -- The remaining jobs, numbered by runs of consecutive ids.
        select w.*, g.id, g.id - row_number() over (partition by w.lo order by g.id) as run
        from whole as w
        cross join lateral generate_series(w.lo, w.hi) as g (id)
        where g.id not in (select i.id from unnest(job_ids) as i (id))
    )
    insert into pgbaton.job_history
    select
        min(k.id), max(k.id), k.claimed_at, k.started_at, k.finished_at, k.run_at, k.lease_token, k.day, k.queue_id,
        k.lane_id, k.state, k.attempt, k.extra_attempts, k.worker_id, k.resolution, k.xid
    from kept as k
    group by
        k.lo, k.run, k.claimed_at, k.started_at, k.finished_at, k.run_at, k.lease_token, k.day, k.queue_id,
        k.lane_id, k.state, k.attempt, k.extra_attempts, k.worker_id, k.resolution, k.xid;
end;
$$;
