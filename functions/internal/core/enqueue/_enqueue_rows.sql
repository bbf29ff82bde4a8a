-- The bulk enqueue behind enqueue_jobs, enqueue_inbox and Spark commits. Adds validated rows, given as parallel arrays,
-- assigns their dedup ids and records their dependencies. Returns the job id of each row, null for a duplicate or a
-- refused row.
-- lane_id: the lane of rows without an entry in lane_ids.
-- dedup_ids: already reserved by the caller; null if no row has one.
-- is_new: false for the duplicates; null if there are none.
-- waits: the dependencies of each row, from _parse_dependencies.
-- row_nos: the row numbers for error messages.
-- may_refuse: skip rows that the queue's policy refuses, instead of raising PB006.
-- Raises PB006 for a duplicate of other work, and what _add_jobs and _add_waits raise.
create or replace function pgbaton._enqueue_rows(
    queue pgbaton.queue,
    payloads jsonb[],
    singleton_keys text[],
    lane_id integer,
    lane_ids integer[],
    run_ats timestamptz[],
    dedup_ids text[],
    is_new boolean[],
    options pgbaton.job_options[] default null,
    waits jsonb[] default null,
    row_nos bigint[] default null,
    may_refuse boolean default false,
    expires_ats timestamptz[] default null
)
returns bigint[]
language plpgsql volatile
as $$
declare
    v_has_duplicates constant boolean := array_position(is_new, false) is not null;
    v_all_lane_ids constant integer[] := case when v_has_duplicates then lane_ids end;
    v_new_ids bigint[];  -- of the new rows
    v_job_ids bigint[];  -- of all rows
begin
    if waits is not null then  -- see _waits_for_parents
        run_ats := array(
            select case when u.wait is null then u.run_at else 'infinity' end
            from unnest(run_ats, waits) with ordinality as u (run_at, wait, ordinal)
            order by u.ordinal
        );
    end if;
    if v_has_duplicates then
        select
            array_agg(u.payload),
            case when singleton_keys is not null then array_agg(u.singleton_key) end,
            case when lane_ids is not null then array_agg(u.lane_id) end,
            case when run_ats is not null then array_agg(u.run_at) end,
            case when options is not null then array_agg(u.option) end,
            case when expires_ats is not null then array_agg(u.expires_at) end
        into payloads, singleton_keys, lane_ids, run_ats, options, expires_ats
        from (
            select
                unnest(payloads) as payload, unnest(singleton_keys) as singleton_key, unnest(lane_ids) as lane_id,
                unnest(run_ats) as run_at, unnest(options) as option, unnest(expires_ats) as expires_at,
                unnest(is_new) as is_new
        ) as u
        where u.is_new;
    end if;

    v_new_ids := array(
        select i.id from pgbaton._add_jobs(
            queue, payloads, singleton_keys, lane_ids, run_ats, options, lane_id, null, may_refuse, expires_ats
        ) as i (id)
    );
    v_job_ids := v_new_ids;
    if v_has_duplicates then
        -- The n-th new row got the n-th new id.
        v_job_ids := array(
            select case when n.is_new then v_new_ids[count(*) filter (where n.is_new) over (order by n.ordinal)] end
            from unnest(is_new) with ordinality as n (is_new, ordinal)
            order by n.ordinal
        );
    end if;

    if dedup_ids is not null then
        if queue.policy = 'standard' then
            perform pgbaton._separate_jobs(v_new_ids);
        end if;
        perform pgbaton._record_dedup_jobs(queue.id, dedup_ids, v_job_ids);
        -- Only now, since a row may repeat the id of an earlier row.
        if v_has_duplicates then
            perform pgbaton._refuse_other_work(queue, r.dedup_id, r.lane_id, r.row_no)
            from (
                select u.dedup_id, coalesce(u.lane_id, _enqueue_rows.lane_id) as lane_id, coalesce(u.no, u.n) as row_no
                from unnest(dedup_ids, v_all_lane_ids, is_new, row_nos)
                    with ordinality as u (dedup_id, lane_id, is_new, no, n)
                where not u.is_new
            ) as r
            cross join lateral pgbaton._other_work(queue.id, r.dedup_id, r.lane_id);
        end if;
        if may_refuse then
            perform pgbaton._release_dedup_ids(queue.id, dedup_ids);
        end if;
    end if;
    perform pgbaton._add_waits(queue.id, v_job_ids, waits, row_nos);
    if waits is not null and dedup_ids is not null then
        perform pgbaton._refuse_inherited_cycle(v_job_ids);
    end if;
    return v_job_ids;
end;
$$;
