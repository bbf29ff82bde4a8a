-- Locks the spans of the next batch_size claimable jobs of these lanes, by priority and then position, and skips spans
-- that are locked. It merges the lanes; _pick_plain_spans and _pick_keyed_spans apply limits and cohorts within one.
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
    v_lanes pgbaton.lanes := lanes;
    v_missing bigint := batch_size;
    v_scan_start bigint;  -- where the scan begins, if there is only one lane
    v_lane integer;  -- the index in v_lanes of the lane being read
    v_until bigint;  -- where this read ends: at the head of the next lane of that priority, or at a bound
    v_read record;
    v_is_read boolean;
    v_keys text[];
    v_cohort bigint;
    v_limited integer;  -- the index in limited_ids of the lane's queue; null if it has no limits
    v_admitted bigint[];  -- how many jobs each of limited_ids has admitted; null means none
    v_full_ids integer[];  -- the queues whose limits admit no more
    v_throttled_lanes integer[];  -- the lanes of the jobs that were deferred by the rate of their key
    v_throttled_until timestamptz;
begin
    if cardinality(v_lanes.lane_ids) > 1 then  -- with one lane, the scan below finds the head itself
        -- A lane of isolated jobs may yield nothing, so batch_size lanes may be too few.
        v_lanes := pgbaton._lane_heads(v_lanes, case when not pgbaton._has_cohorts() then batch_size end);
    else
        v_lanes.heads := coalesce(v_lanes.heads, v_lanes.starts);
        v_scan_start := v_lanes.heads[1];
    end if;

    loop
        -- 1. Choose a lane, and how far to read it.
        if cardinality(v_lanes.lane_ids) > 1 then
            select l.ordinal, lead(l.head, 1, v_no_bound) over w
            into v_lane, v_until
            from unnest(v_lanes.priorities, v_lanes.heads) with ordinality as l (priority, head, ordinal)
            where l.head is not null
            window w as (partition by l.priority order by l.head)
            order by l.priority desc, l.head
            limit 1;
            exit when not found;
        else
            v_lane := 1;
            exit when v_lanes.heads[v_lane] is null;
            -- An index scan reads all matching entries of a page, although a few are enough. So try a short range
            -- first, allowing about 64 positions for a span, and then the rest.
            v_until := case
                when v_lanes.heads[v_lane] = v_scan_start and not is_sparse then v_scan_start + 64 * (32 + v_missing)
                else v_no_bound
            end;
        end if;
        if limited_ids is not null then
            v_limited := (
                select array_position(limited_ids, l.queue_id) from pgbaton.lane as l
                where l.id = v_lanes.lane_ids[v_lane]
            );
        end if;

        -- 2. Lock spans in that range.
        if v_lanes.are_plain[v_lane] then
            v_read := pgbaton._pick_plain_spans(
                v_lanes.lane_ids[v_lane], v_lanes.heads[v_lane], v_until, worker_id, limited_ids[v_limited],
                v_admitted[v_limited], free, batch_size, v_missing, v_cohort, permits
            );
            plain_last_ids := plain_last_ids || v_read.last_ids;
            mergeable_ids := mergeable_ids || v_read.mergeable_ids;
            cut_span := v_read.cut_span;
            v_cohort := v_read.cohort;
        else
            v_is_read := false;
            if v_limited is null and v_cohort is null then
                -- Fast path. Spans with a key have one job each, so one statement can lock as many as are needed.
                select
                    array_agg(s.lo) as first_ids, array_agg(s.held_key) filter (where s.held_key is not null) as keys,
                    min(s.position) as first_position, v_missing - coalesce(cardinality(array_agg(s.lo)), 0) as missing,
                    bool_and(s.hi = s.lo and s.state <> 'unknown_retry') is not false as is_simple
                into v_read
                from (
                    select n.lo, n.hi, n.position, n.state, n.held_key from only pgbaton.span as n
                    where n.lane_id = v_lanes.lane_ids[v_lane] and n.ready
                        and n.position between v_lanes.heads[v_lane] and v_until
                    order by n.lane_id, n.position
                    limit v_missing
                    for update skip locked
                ) as s;
                v_is_read := v_read.is_simple;
            end if;
            if not v_is_read then
                v_read := pgbaton._pick_keyed_spans(
                    v_lanes.lane_ids[v_lane], v_lanes.heads[v_lane], v_until, worker_id, limited_ids[v_limited],
                    v_admitted[v_limited], free, batch_size, v_missing, v_cohort, permits
                );
                v_cohort := v_read.cohort;
                if v_read.throttled_lanes is not null then
                    v_throttled_lanes := v_throttled_lanes || v_read.throttled_lanes;
                    v_throttled_until := least(v_throttled_until, v_read.throttled_until);
                end if;
            end if;
            keyed_first_ids := keyed_first_ids || v_read.first_ids;
            v_keys := v_keys || v_read.keys;
        end if;
        if v_limited is not null then
            permits := v_read.permits;
            v_admitted[v_limited] := v_read.admitted;
            if v_read.is_at_limit then
                v_lanes.heads := pgbaton._heads_without_queue(v_lanes, limited_ids[v_limited]);
                v_full_ids := v_full_ids || limited_ids[v_limited];
                v_until := v_no_bound;
            end if;
        end if;
        v_missing := v_read.missing;

        -- 3. Move the lane's watermark if it lags, and its head if more jobs are needed.
        if v_read.first_position >= v_lanes.watermarks[v_lane] + v_step
            or v_lanes.starts[v_lane] < v_lanes.watermarks[v_lane]
        then
            perform pgbaton._advance_watermark(
                v_lanes.lane_ids[v_lane], v_lanes.are_plain[v_lane], v_lanes.starts[v_lane], v_step / 2
            );
            v_lanes.watermarks[v_lane] := v_no_bound - v_step;  -- so that this claim does not advance it again
            v_lanes.starts[v_lane] := v_no_bound;
        end if;
        exit when v_missing = 0 or v_cohort < 0;
        v_lanes.heads[v_lane] := case
            when v_until = v_no_bound then null
            when cardinality(v_lanes.lane_ids) = 1 then v_until + 1
            else pgbaton._next_head(v_lanes.lane_ids[v_lane], v_lanes.are_plain[v_lane], v_until)
        end;

        -- 4. Locks and limits may have left the first batch_size lanes with too few jobs. Go on with all others.
        if cardinality(lanes.lane_ids) > batch_size and cardinality(v_lanes.lane_ids) = batch_size
            and array_remove(v_lanes.heads, null) = '{}'
        then
            v_lanes := pgbaton._lane_heads(pgbaton._without_lanes(lanes, v_lanes.lane_ids || array(
                select l.id from pgbaton.lane as l where l.queue_id = any (v_full_ids) and l.tenant = ''
            )), null);
            lanes := null;
        end if;
    end loop;

    jobs := batch_size - v_missing;
    if v_throttled_lanes is not null then
        perform pgbaton._wake_lanes(v_throttled_lanes, v_throttled_until);
    end if;
    if cardinality(v_keys) > 1 then
        has_repeated_key := cardinality(v_keys) > (select count(distinct k.key) from unnest(v_keys) as k (key));
    end if;
end;
$$;
