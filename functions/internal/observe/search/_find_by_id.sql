-- A page of the jobs that match a filter, ordered by id or, in a search for dead letters, by time of failure. Examines
-- growing batches of ranges until the page is full or the budget of the call is spent, so a short page can still have a
-- next_after.
create or replace function pgbaton._find_by_id(
    filter jsonb, queue_ids integer[], max_rows integer, after text, oldest_first boolean,
    out job_ids bigint[], out next_after text
)
language plpgsql stable
as $$
declare
    v_kind text := pgbaton._search_kind(filter);
    v_reads_each_job constant boolean := filter ?| array[
        'singleton_key', 'error', 'payload', 'created_after', 'created_before', 'cause', 'holds_key', 'text',
        'min_attempts', 'lost_lease', 'fields'
    ];
    v_lane_ids constant integer[] := pgbaton._matching_lanes(filter, queue_ids);
    v_bounds constant pgbaton.search_bounds := pgbaton._search_bounds(filter);
    v_position pgbaton.search_place := pgbaton._parse_search_cursor(v_kind, after, oldest_first);
    -- The budget counts jobs if each must be read, and otherwise ranges.
    v_budget bigint := case when v_reads_each_job then 4096 else 10000 end;
    v_batch_size integer := case when v_reads_each_job then 128 else least(max_rows, 1000) end;
    v_ranges pgbaton.job_range[];
    v_last pgbaton.job_range;
    v_examined bigint;
    v_candidates record;
    v_last_id bigint;
begin
    job_ids := '{}';
    if v_lane_ids = '{}' then
        return;
    end if;
    -- For a key, first narrow the search to a list of candidate ids.
    if v_kind = 'all' and filter ? 'singleton_key' then
        v_candidates := pgbaton._find_by_key(filter, queue_ids, case
            when oldest_first then greatest(v_position.id, v_bounds.first_id - 1)
            else least(v_position.id, v_bounds.last_id + 1)
        end, oldest_first);
        if v_candidates.job_ids is not null then
            v_kind := 'ids';
            filter := filter || jsonb_build_object('ids', v_candidates.job_ids);
            v_batch_size := cardinality(v_candidates.job_ids) + 1;
            v_last_id := case
                when (case when oldest_first then v_candidates.last_id >= v_bounds.last_id
                    else v_candidates.last_id <= v_bounds.first_id end) is not true then v_candidates.last_id
            end;
        end if;
    end if;
    loop
        v_ranges := array(
            select r::pgbaton.job_range
            from pgbaton._next_ranges(v_kind, v_position, v_bounds, v_batch_size, oldest_first, filter, queue_ids) as r
        );
        job_ids := job_ids || pgbaton._matching_jobs(
            pgbaton._matching_ranges(v_ranges, filter, queue_ids, v_lane_ids), filter, oldest_first
        );
        if cardinality(job_ids) > max_rows then
            job_ids := job_ids[:max_rows];
            select r.* into v_last from unnest(v_ranges) as r where job_ids[max_rows] between r.lo and r.hi;
            next_after := pgbaton._format_search_cursor(v_kind, v_last.ended_at, job_ids[max_rows]);
            return;
        end if;
        if cardinality(v_ranges) < v_batch_size then
            next_after := v_last_id;
            return;
        end if;

        v_last := v_ranges[v_batch_size];
        v_position.at := v_last.ended_at;
        v_position.id := case when oldest_first then v_last.hi else v_last.lo end;
        next_after := pgbaton._format_search_cursor(v_kind, v_position.at, v_position.id);
        exit when cardinality(job_ids) = max_rows;
        v_examined := (
            select case when v_reads_each_job then sum(r.hi - r.lo + 1) else count(*) end from unnest(v_ranges) as r
        );
        v_budget := v_budget - v_examined;
        exit when v_budget <= 0;
        v_batch_size := least(8 * v_batch_size, 4096, greatest(16, v_budget * v_batch_size / v_examined));
        next_after := null;
    end loop;
end;
$$;
