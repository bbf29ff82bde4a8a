-- Enqueues the rows that one insert into enqueue_inbox has for a queue, and records their jobs and duplicates in their
-- runs. The caller has claimed the parts and called _lock_key_stripes.
-- run_ids, parts: an entry for each row, or one for all rows; run_ids is null if no row belongs to a run. The other
-- arguments are those of _enqueue_rows.
-- Raises what _register_dedup_ids, _check_batch and _enqueue_rows raise.
create or replace function pgbaton._add_inbox_rows(
    queue pgbaton.queue,
    payloads jsonb[],
    singleton_keys text[],
    lane_id integer,
    lane_ids integer[],
    run_ats timestamptz[],
    dedup_ids text[],
    waits jsonb[],
    run_ids text[],
    parts integer[],
    row_nos bigint[] default null
)
returns void
language plpgsql volatile
as $$
declare
    v_day constant date := pgbaton._day(pgbaton._now());
    v_is_new boolean[];
    v_job_ids bigint[];  -- null for duplicates
begin
    if dedup_ids is not null then
        -- One transaction at a time: ids are sorted only within a statement, so two with the same ids could deadlock.
        perform pg_advisory_xact_lock(pgbaton._advisory_class('inbox dedup'), queue.id);
        v_is_new := pgbaton._register_dedup_ids(
            queue, dedup_ids, null, row_nos,
            run_payloads => case
                when array_position(run_ids, null) is not null then array(
                    select case when u.run_id is not null then u.payload end
                    from unnest(payloads, run_ids) as u (payload, run_id)
                )
                when run_ids is not null then payloads
            end
        );
    end if;
    perform pgbaton._check_batch(queue, payloads, singleton_keys, row_nos);
    v_job_ids := pgbaton._enqueue_rows(
        queue, payloads, singleton_keys, lane_id, lane_ids, run_ats, dedup_ids, v_is_new,
        waits => waits, row_nos => row_nos
    );

    if run_ids is null then
        return;
    elsif cardinality(run_ids) = 1 then
        perform pgbaton._record_run_jobs(queue.id, run_ids[1], parts[1], v_day, v_job_ids);
    else
        perform pgbaton._record_run_jobs(queue.id, p.run_id, p.part, v_day, p.job_ids)
        from (
            select u.run_id, u.part, array_agg(u.job_id order by u.ordinal) as job_ids
            from unnest(run_ids, parts, v_job_ids) with ordinality as u (run_id, part, job_id, ordinal)
            where u.run_id is not null
            group by u.run_id, u.part
        ) as p;
    end if;
    perform pgbaton._record_run_duplicates(queue.id, run_ids, parts, dedup_ids, v_job_ids);
end;
$$;
