-- A step of delete_finished_jobs: deletes the history rows with these first ids, and their jobs. Keeps the parents of
-- live jobs.
create or replace function pgbaton._maintain_delete_history_rows(at timestamptz, names text[])
returns jsonb
language plpgsql volatile
as $$
declare
    v_spans constant pgbaton.job_history[] := pgbaton._lock_expired_history(at, names::bigint[]);
    v_ids bigint[];
    v_parents bigint[];
    v_los bigint[];
    v_his bigint[];
    v_addresses tid[];
begin
    -- A live job may read its parents' results. A producer that adds a child locks the parent's history row, so all
    -- such edges are visible here.
    v_parents := pgbaton._parents_of_live_jobs(v_spans);
    v_ids := array(select generate_series(s.lo, s.hi) from unnest(v_spans) as s);
    select array_agg(s.lo), array_agg(s.hi) into v_los, v_his from unnest(v_spans) as s;
    v_addresses := pgbaton._lock_history_rows(v_los, v_his, look_back => 0);
    perform pgbaton._mark_retention(v_addresses, v_parents);
    if v_parents = '{}' then
        delete from pgbaton.job_history as h where h.ctid = any (v_addresses);
    else
        v_ids := array(select unnest(v_ids) except select unnest(v_parents));
        perform pgbaton._detach_history(v_ids);
    end if;
    perform pgbaton._delete_job_data(v_ids);
    -- That delete waited for producers that named one of these jobs as a parent while it was still live.
    if pgbaton._has_dependencies_or_limits() then
        perform pgbaton._refuse_awaited(array(
            select unnest(pgbaton._parents_of_live_jobs(v_spans)) except select unnest(v_parents)
        ));
    end if;
    delete from pgbaton.dedup as d
    where d.ctid = any (array(
        select o.ctid
        from unnest(v_spans) as s
        cross join lateral (
            select n.ctid from pgbaton.dedup as n
            where n.queue_id = s.queue_id and n.job_id between s.lo and s.hi
            for update skip locked
        ) as o
    ));
    return jsonb_build_object('jobs_expired', cardinality(v_ids));
end;
$$;
