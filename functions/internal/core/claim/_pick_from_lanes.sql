-- Locks the spans of the next batch_size claimable jobs of these lanes, by priority and then position, and skips spans
-- that are locked. It chooses ranges of positions, usually one, and _pick_spans takes the jobs in each.
-- free: the permits that _queues_with_capacity returned when asked for batch_size + 1.
-- is_sparse: the lanes probably have fewer jobs than that.
--
-- Results for standard queues, to be passed to _lease_spans:
-- mergeable_ids: the jobs that are a span of their own, without a key, run_at or earlier claim.
-- plain_last_ids: the last job of each other span that is taken whole.
-- cut_span: the jobs removed from the front of a larger span. They are in no table until they are leased.
--
-- Results for other queues, to be passed to _lease_keyed:
-- keyed_first_ids: the first job of each span.
-- has_repeated_key: two of these spans hold keys of the same name.
--
-- jobs: how many jobs were picked in all. permits: those that _acquire_permits locked for them.
-- An array without elements is null.
create or replace function pgbaton._pick_from_lanes(
    lanes pgbaton.lanes, limited_ids integer[], batch_size integer, free pgbaton.permit[], worker_id text,
    is_sparse boolean default false,
    out plain_last_ids bigint[], out mergeable_ids bigint[], out cut_span pgbaton.span, out keyed_first_ids bigint[],
    out jobs bigint, out has_repeated_key boolean, out permits pgbaton.permit[]
)
language plpgsql volatile
as $$
declare
    v_no_bound constant bigint := 9223372036854775807;
    v_step constant bigint := 1024 * least(batch_size, 16);  -- how far a watermark may lag: about sixteen claims
    v_lanes pgbaton.lanes := lanes;  -- in claim order. A head rises with each read, and is null when its lane is done.
    v_missing bigint := batch_size;
    v_scan_start bigint;  -- where the scan begins, if there is only one lane
    v_first integer := 1;  -- a read covers the lanes from this index to v_last, which have one priority
    v_last integer;
    v_pivot integer;  -- the one of them that probably has most of the next jobs
    v_edge_id integer;  -- the lane that had more spans than the last read took in
    v_reach bigint;  -- how many jobs to look at for each that is missing
    v_until bigint;  -- where the read ends
    v_head bigint;
    v_read record;
    v_is_read boolean;
    v_keys text[];
    v_cohort bigint;
    v_admitted bigint[];  -- see _pick_spans
    v_full_ids integer[];  -- the queues whose limits admit no more
begin
    if cardinality(v_lanes.lane_ids) > 1 then  -- with one lane, the scan below finds the head itself
        -- A lane of isolated jobs may yield nothing, so batch_size lanes may be too few.
        v_lanes := pgbaton._lane_heads(v_lanes, case when not pgbaton._has_cohorts() then batch_size end);
    else
        v_lanes.heads := coalesce(v_lanes.heads, v_lanes.starts);
        v_scan_start := v_lanes.heads[1];
    end if;

    loop
        -- 1. Choose the lanes, and how far to read them.
        if v_lanes.heads[v_first] is null then
            v_first := v_first + 1;
            v_reach := null;
            continue when v_first <= cardinality(v_lanes.lane_ids);
            -- Locks and limits may have left the first batch_size lanes with too few jobs. Go on with all others.
            exit when (cardinality(lanes.lane_ids) > batch_size and cardinality(v_lanes.lane_ids) = batch_size)
                is not true;
            v_lanes := pgbaton._lane_heads(pgbaton._without_lanes(lanes, v_lanes.lane_ids || array(
                select l.id from pgbaton.lane as l where l.queue_id = any (v_full_ids) and l.tenant = ''
            )), null);
            lanes := null;
            v_first := 1;
            continue;
        end if;
        v_last := v_first;
        if v_lanes.priorities[v_first + 1] = v_lanes.priorities[v_first] then
            v_reach := coalesce(4 * v_reach, 1);  -- other claims may have locked many jobs
            -- Where one lane alone has enough jobs, no other need be read any further.
            v_pivot := coalesce(array_position(v_lanes.lane_ids, v_edge_id), v_first);
            v_until := coalesce(pgbaton._position_of_job(
                v_lanes.lane_ids[v_pivot], v_lanes.are_plain[v_pivot], v_lanes.heads[v_pivot], v_reach * v_missing
            ), v_no_bound);
            while v_lanes.priorities[v_last + 1] = v_lanes.priorities[v_first]
                and (v_lanes.heads[v_last + 1] > v_until) is not true
            loop
                v_last := v_last + 1;
            end loop;
        else
            -- An index scan reads all matching entries of a page, although a few are enough. So try a short range
            -- first, allowing for the watermark's lag and about 64 positions for a span, and then the rest.
            v_until := case
                when v_lanes.heads[v_first] = v_scan_start and not is_sparse
                    then v_scan_start + v_step + 64 * (16 + v_missing)
                else v_no_bound
            end;
        end if;

        -- 2. Lock spans in that range.
        v_is_read := false;
        if v_last = v_first and not v_lanes.are_plain[v_first] and limited_ids is null and v_cohort is null then
            -- Fast path. Spans with a key have one job each, so one statement can lock as many as are needed.
            select
                array_agg(s.lo) as first_ids, array_agg(s.held_key) filter (where s.held_key is not null) as keys,
                min(s.position) as first_position, v_missing - coalesce(cardinality(array_agg(s.lo)), 0) as missing,
                bool_and(s.hi = s.lo and s.state <> 'unknown_retry') is not false as is_simple
            into v_read
            from (
                select n.lo, n.hi, n.position, n.state, n.held_key from only pgbaton.span as n
                where n.lane_id = v_lanes.lane_ids[v_first] and n.ready
                    and n.position between v_lanes.heads[v_first] and v_until
                order by n.lane_id, n.position
                limit v_missing
                for update skip locked
            ) as s;
            v_is_read := v_read.is_simple;
        end if;
        if not v_is_read then
            v_read := pgbaton._pick_spans(
                pgbaton._open_spans(
                    v_lanes.lane_ids[v_first:v_last], v_lanes.are_plain[v_first:v_last], v_lanes.heads[v_first:v_last],
                    v_until, v_lanes.lane_ids[v_pivot],
                    4 + 2 * v_reach * v_missing / (v_last - v_first + 1),  -- well above a lane's share
                    v_cohort
                ),
                worker_id, limited_ids, free, batch_size, v_until, v_missing, v_cohort, v_admitted, permits
            );
            plain_last_ids := plain_last_ids || v_read.last_ids;
            mergeable_ids := mergeable_ids || v_read.mergeable_ids;
            cut_span := v_read.cut_span;
            v_until := v_read.until;
            v_cohort := v_read.cohort;
            v_edge_id := v_read.edge_id;
            if limited_ids is not null then
                v_admitted := v_read.admitted;
                permits := v_read.permits;
            end if;
        end if;
        keyed_first_ids := keyed_first_ids || v_read.first_ids;
        v_keys := v_keys || v_read.keys;
        v_missing := v_read.missing;

        -- 3. Move the watermarks that lag. Lanes that share a range each have fewer dead entries in it.
        for v_lane in v_first..v_last loop
            v_head := case when v_last = v_first then v_read.first_position else v_lanes.heads[v_lane] end;
            if v_head between v_lanes.watermarks[v_lane] + v_step * least(v_last - v_first + 1, 4) and v_until
                or v_lanes.starts[v_lane] < v_lanes.watermarks[v_lane]
            then
                perform pgbaton._advance_watermark(
                    v_lanes.lane_ids[v_lane], v_lanes.are_plain[v_lane], v_lanes.starts[v_lane], v_step / 2
                );
                v_lanes.watermarks[v_lane] := null;  -- so that this claim does not advance it again
            end if;
        end loop;
        exit when v_missing = 0 or v_cohort < 0;

        -- 4. Move the heads past what was read, and drop the lanes of a queue that is at its limits.
        for v_lane in v_first..v_last loop
            if v_lanes.heads[v_lane] <= v_until then
                v_lanes.heads[v_lane] := nullif(v_until, v_no_bound) + 1;
            end if;
        end loop;
        continue when limited_ids is null;
        if v_read.full_id is not null then
            v_lanes.heads := pgbaton._heads_without_queue(v_lanes, v_read.full_id);
            v_full_ids := v_full_ids || v_read.full_id;
            v_edge_id := null;
            v_reach := null;
        end if;
    end loop;

    jobs := batch_size - v_missing;
    if cardinality(v_keys) > 1 then
        has_repeated_key := cardinality(v_keys) > cardinality(array(select distinct unnest(v_keys)));
    end if;
end;
$$;
