-- Serves the turns of a ring: each gives a share of the batch, through _pick_from_lanes. first_ids: the lanes of its
-- first turns. The other arguments and the results are those of _pick_next_round; passed gains the ring if it has no
-- more jobs. It also holds the negated ids of lanes that yielded since the last job was taken. These do not yield
-- again.
create or replace function pgbaton._pick_from_ring(
    ring_id integer, is_plain boolean, first_ids integer[], limited_ids integer[], batch_size integer,
    free pgbaton.permit[], worker_id text, tags text[], inout passed integer[], out plain_last_ids bigint[],
    out mergeable_ids bigint[], out cut_spans pgbaton.span[], out keyed_first_ids bigint[], out jobs bigint,
    out has_repeated_key boolean, out permits pgbaton.permit[], out turns pgbaton.taken_turn[]
)
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_event_floor constant bigint := pgbaton._event_floor();
    v_has_holds constant boolean := pgbaton._has_holds();
    v_no_bound constant bigint := 4611686018427387904;
    v_share bigint := (batch_size - 1) / cardinality(first_ids) + 1;
    -- Permits and cohorts are known to the next pick only once the jobs are leased.
    v_serves_one constant boolean := free is not null or pgbaton._has_cohorts();
    -- Turns that other claims have locked come last and stay where they are. So several workers can serve one tenant.
    v_turns cursor for
        select
            t.is_locked, t.lane_id, l.queue_id, l.tenant, h.watermark, h.start, h.head, h.head is not null
            and not (v_has_holds and exists (select from pgbaton._paused_until(l.queue_id, l.tenant, v_now)))
            as is_open,
            -- Concurrent producers may have duplicated the lane. The newest with a job uses the turn of all.
            -t.lane_id <> all (passed) and exists (
                select from pgbaton.lane as n
                where n.queue_id = l.queue_id and n.tenant = l.tenant and n.priority = l.priority
                    and n.job_type = l.job_type and n.tags = l.tags and abs(n.id) > -t.lane_id
                    and pgbaton._has_head(n.id, v_event_floor)
                offset 0
            ) as yields
        from (
            select true as is_locked, f.lane_id from (
                select n.lane_id from pgbaton.turn as n
                where n.ring_id = _pick_from_ring.ring_id and n.lane_id <> all (passed)
                    and n.position >= (select s.start from pgbaton._ring_start(_pick_from_ring.ring_id) as s)
                    and (tags = '{}' or (
                        select l.tags @> _pick_from_ring.tags from pgbaton.lane as l where l.id = n.lane_id
                    ))
                order by n.ring_id, n.position
                for update skip locked
            ) as f
            union all
            select false, unnest(first_ids)
        ) as t
        cross join lateral (select n.* from pgbaton.lane as n where n.id = t.lane_id offset 0) as l
        cross join lateral pgbaton._tenant_lane_head(t.lane_id, v_event_floor) as h;
    v_served integer[] := '{}';
    v_limited text[] := '{}';  -- the tenants among them that have limits
    v_is_admitted boolean;  -- by the limits of the queue
    v_tenant record;
    v_capacity bigint;
    v_usage pgbaton.tenant_usage;
    v_wanted bigint;
    v_taken bigint;
    v_advances boolean;
    v_picked record;
    v_is_spent boolean;
    v_has_more boolean := false;
begin
    jobs := 0;
    for v_turn in v_turns loop
        continue when v_turn.lane_id = any (v_served);
        if v_turn.yields and v_turn.is_open then
            v_served := v_served || v_turn.lane_id;
            turns := turns || row(ring_id, v_turn.lane_id, 0, v_turn.is_locked, false, null)::pgbaton.taken_turn;
            passed := passed || -v_turn.lane_id;
            v_has_more := true;
            continue;
        end if;
        v_capacity := case when not v_turn.is_open then 0 end;
        v_usage := null;
        if v_turn.is_open and v_turn.queue_id = any (limited_ids) then
            -- No tenant loses its turn because the queue is full. From here on, no limit can change.
            v_is_admitted := coalesce(v_is_admitted, (
                pgbaton._acquire_permits(v_turn.queue_id, 1, 0, free, batch_size + 1, null)
            ).admitted > 0);
            exit when not v_is_admitted;
            if free is not null then  -- tenants share what the queue admits
                v_share := least(v_share, (
                    select (sum(p.units - p.used) - 1) / cardinality(first_ids) + 1 from unnest(free) as p
                    where p.queue_id = v_turn.queue_id
                    group by p.kind
                    order by 1
                    limit 1
                ));
            end if;
            if v_turn.tenant = any (v_limited) then  -- a duplicate lane: its capacity is known in the next round
                v_has_more := true;
                continue;
            elsif pgbaton._try_lock_tenant(v_turn.queue_id, v_turn.tenant) then
                select c.* into v_tenant
                from pgbaton._tenant_capacity(v_turn.queue_id, v_turn.tenant, pgbaton._now()) as c;
                v_capacity := v_tenant.jobs;
                v_usage := v_tenant.usage;
                v_limited := v_limited || v_turn.tenant;
            else
                v_capacity := 0;
            end if;
        end if;
        v_served := v_served || v_turn.lane_id;
        v_wanted := least(v_share, batch_size - jobs, v_capacity);
        v_taken := 0;
        if v_wanted > 0 then
            -- The positions of a tenant lie far apart, so they do not tell how many dead rows its scan skips. Let
            -- _pick_from_lanes raise the watermark once in about 128 jobs, and after a rewind.
            v_advances := v_turn.start < v_turn.watermark or random() * 128 < v_wanted;
            v_picked := pgbaton._pick_from_lanes(row(
                array[v_turn.lane_id], null, array[is_plain],
                array[case when v_advances then v_turn.watermark else v_no_bound end],
                array[case when v_advances then v_turn.start else v_no_bound end], array[v_turn.head]
            )::pgbaton.lanes, limited_ids, v_wanted::integer, free, worker_id);
            v_taken := v_picked.jobs;
            jobs := jobs + v_taken;
            plain_last_ids := plain_last_ids || v_picked.plain_last_ids;
            mergeable_ids := mergeable_ids || v_picked.mergeable_ids;
            keyed_first_ids := keyed_first_ids || v_picked.keyed_first_ids;
            has_repeated_key := has_repeated_key or v_picked.has_repeated_key;
            permits := v_picked.permits;
            if (v_picked.cut_span).lo is not null then
                cut_spans := cut_spans || v_picked.cut_span;
            end if;
        end if;
        v_is_spent := v_taken < v_wanted or v_taken is not distinct from v_capacity;
        turns := turns
            || row(ring_id, v_turn.lane_id, v_taken, v_turn.is_locked, v_is_spent, v_usage)::pgbaton.taken_turn;
        if v_taken = 0 or v_taken < v_wanted then
            passed := passed || v_turn.lane_id;
        else
            v_has_more := true;
        end if;
        if jobs = batch_size or cardinality(turns) > 999 or v_taken > 0 and (v_serves_one or permits is not null) then
            v_has_more := jobs > 0 or cardinality(passed) < 10000;  -- bounds the work of one claim
            exit;
        end if;
    end loop;
    if jobs > 0 and 0 < any (passed) then
        passed := array(select p.id from unnest(passed) as p (id) where p.id < 0);
    end if;
    if not v_has_more then
        passed := passed || ring_id;
    end if;
end;
$$;
