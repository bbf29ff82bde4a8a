-- Picks up to wanted jobs from these lanes of a tenant, one lane after the other. The other arguments and results are
-- those of _pick_from_lanes. lanes_read: how many lanes it came to. Among those, empty_ids have no claimable job, and
-- short_ids had too few. stops_early: it returns after the first lane that has jobs.
create or replace function pgbaton._pick_for_tenant(
    lane_ids integer[], is_plain boolean, limited_ids integer[], wanted integer, free pgbaton.permit[], worker_id text,
    event_floor bigint, stops_early boolean, out plain_last_ids bigint[], out mergeable_ids bigint[],
    out cut_spans pgbaton.span[], out keyed_first_ids bigint[], out jobs bigint, out has_repeated_key boolean,
    out permits pgbaton.permit[], out lanes_read integer, out empty_ids integer[], out short_ids integer[]
)
language plpgsql volatile
as $$
declare
    v_no_bound constant bigint := 4611686018427387904;
    v_lane_id integer;
    v_lane record;
    v_advances boolean;
    v_picked record;
begin
    jobs := 0;
    lanes_read := 0;
    empty_ids := '{}';
    short_ids := '{}';
    foreach v_lane_id in array lane_ids loop
        exit when jobs = wanted or jobs > 0 and (stops_early or permits is not null);
        lanes_read := lanes_read + 1;
        select h.* into v_lane from pgbaton._tenant_lane_head(v_lane_id, event_floor) as h;
        if v_lane.head is not null then
            -- The positions of a tenant lie far apart, so they do not tell how many dead rows its scan skips. Let
            -- _pick_from_lanes raise the watermark once in about 128 jobs, and after a rewind.
            v_advances := v_lane.start < v_lane.watermark or random() * 128 < wanted - jobs;
            v_picked := pgbaton._pick_from_lanes(row(
                array[v_lane_id], null, array[is_plain],
                array[case when v_advances then v_lane.watermark else v_no_bound end],
                array[case when v_advances then v_lane.start else v_no_bound end], array[v_lane.head]
            )::pgbaton.lanes, limited_ids, (wanted - jobs)::integer, free, worker_id);
            jobs := jobs + v_picked.jobs;
            plain_last_ids := plain_last_ids || v_picked.plain_last_ids;
            mergeable_ids := mergeable_ids || v_picked.mergeable_ids;
            keyed_first_ids := keyed_first_ids || v_picked.keyed_first_ids;
            has_repeated_key := has_repeated_key or v_picked.has_repeated_key;
            permits := v_picked.permits;
            if (v_picked.cut_span).lo is not null then
                cut_spans := cut_spans || v_picked.cut_span;
            end if;
        end if;
        if v_lane.head is null and v_lane.start = v_lane.watermark then  -- a rewind needs _retire_turns
            empty_ids := empty_ids || v_lane_id;
        elsif jobs < wanted then
            short_ids := short_ids || v_lane_id;
        end if;
    end loop;
end;
$$;
