-- The first max_rows candidates that match a filter, in the given order. examined is the number of candidates consumed,
-- after which the next page starts. Stops after about 4,000 candidates.
create or replace function pgbaton._first_matches(
    candidates bigint[], filter jsonb, queue_ids integer[], max_rows integer, out job_ids bigint[], out examined integer
)
language plpgsql stable
as $$
declare
    v_lane_ids constant integer[] := pgbaton._matching_lanes(filter, queue_ids);
    v_size integer := max_rows;
    v_ids bigint[];
    v_matches bigint[];
begin
    job_ids := '{}';
    examined := 0;
    while examined < cardinality(candidates) and cardinality(job_ids) < max_rows and examined < 4096 loop
        v_ids := candidates[examined + 1:examined + v_size];
        examined := examined + cardinality(v_ids);
        v_matches := pgbaton._matching_jobs(
            pgbaton._matching_ranges(
                array(select r::pgbaton.job_range from pgbaton._ranges_of_ids(v_ids, 0, v_size, true) as r),
                filter, queue_ids, v_lane_ids
            ),
            filter, true
        );
        job_ids := job_ids || array(
            select i.id from unnest(v_ids) with ordinality as i (id, ordinal)
            -- A binary search: v_matches is sorted.
            where v_matches[width_bucket(i.id, v_matches)] = i.id and coalesce(filter -> 'ids' @> to_jsonb(i.id), true)
            order by i.ordinal
        );
        v_size := least(8 * v_size, 1024);
    end loop;
    if cardinality(job_ids) > max_rows then
        examined := array_position(candidates, job_ids[max_rows + 1]) - 1;
        job_ids := job_ids[:max_rows];
    end if;
end;
$$;
