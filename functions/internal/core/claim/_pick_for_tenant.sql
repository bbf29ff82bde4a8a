-- Picks up to wanted jobs from these lanes of a tenant, one lane after the other. The other arguments and results are
-- those of _pick_from_lanes. lanes_read: how many lanes it came to. Among those, empty_ids have no claimable job, and
-- short_ids had too few. picks_once: permits or cohorts allow only one call of _pick_from_lanes before the lease.
-- watermark, start and head: those of the only lane, which saves a statement; or null.
create or replace function pgbaton._pick_for_tenant(
    lane_ids integer[], watermark bigint, start bigint, head bigint, is_plain boolean, limited_ids integer[],
    wanted integer, free pgbaton.permit[], worker_id text, event_floor bigint, picks_once boolean,
    out plain_last_ids bigint[], out mergeable_ids bigint[], out cut_spans pgbaton.span[], out keyed_first_ids bigint[],
    out jobs bigint, out has_repeated_key boolean, out permits pgbaton.permit[], out lanes_read integer,
    out empty_ids integer[], out short_ids integer[]
)
language plpgsql volatile
as $$
declare
    v_no_bound constant bigint := 4611686018427387904;
    v_share record;
    v_lane_id integer;
    v_advances boolean;
    v_picked record;
begin
    if picks_once and wanted > 0 and cardinality(lane_ids) > 1 then
        select l.* into v_share from pgbaton._lanes_for_share(lane_ids, is_plain, wanted, event_floor) as l;
        select p.plain_last_ids, p.mergeable_ids, case when (p.cut_span).lo is not null then array[p.cut_span] end,
            p.keyed_first_ids, p.jobs, p.has_repeated_key, p.permits
        into plain_last_ids, mergeable_ids, cut_spans, keyed_first_ids, jobs, has_repeated_key, permits
        from pgbaton._pick_from_lanes(v_share.lanes, limited_ids, wanted, free, worker_id) as p;
        lanes_read := v_share.lanes_read;
        empty_ids := v_share.empty_ids;
        short_ids := case when jobs < wanted then coalesce((v_share.lanes).lane_ids, '{}') else v_share.short_ids end;
        return;
    end if;
    jobs := 0;
    lanes_read := 0;
    empty_ids := '{}';
    short_ids := '{}';
    foreach v_lane_id in array lane_ids loop
        exit when jobs = wanted or jobs > 0 and permits is not null;
        lanes_read := lanes_read + 1;
        if watermark is null or lanes_read > 1 then
            select h.* into watermark, start, head from pgbaton._tenant_lane_head(v_lane_id, event_floor) as h;
        end if;
        if head is not null then
            -- The positions of a tenant lie far apart, so they do not tell how many dead rows its scan skips. Let
            -- _pick_from_lanes raise the watermark once in about 128 jobs, and after a rewind.
            v_advances := start < watermark or random() * 128 < wanted - jobs;
            v_picked := pgbaton._pick_from_lanes(row(
                array[v_lane_id], null, array[is_plain],
                array[case when v_advances then watermark else v_no_bound end],
                array[case when v_advances then start else v_no_bound end], array[head]
            )::pgbaton.lanes, limited_ids, (wanted - jobs)::integer, free, worker_id, is_sparse => true);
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
        if head is null and start = watermark then  -- a rewind needs _retire_turns
            empty_ids := empty_ids || v_lane_id;
        elsif jobs < wanted then
            short_ids := short_ids || v_lane_id;
        end if;
    end loop;
end;
$$;
