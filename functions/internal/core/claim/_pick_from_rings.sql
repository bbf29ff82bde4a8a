-- Picks jobs from a queue with tenants. By age alone, one tenant's backlog would hold up all others. So the tenants
-- of a group of rings are served in the order of their first turns. Each gets one share of the batch from all its lanes
-- in the group, and all its turns there end together, so more job types or tags give it no more jobs.
--
-- Concurrent claims read the same first turns, and none may wait for another:
-- - Only one claim at a time can start the jobs of a tenant with limits. It locks the tenant before any of its turns.
--   The others pass over that tenant and leave its turns alone.
-- - Other tenants can be served by several claims. A first scan skips locked turns. If the batch still has room, a
--   second scan serves them, and leaves it to the lock's owner to move them.
--
-- open_ids: the rings among ring_ids that have turns. tenants: how many share the batch. The other arguments and the
-- results are those of _pick_next_round; passed gains the rings if they have no more jobs.
create or replace function pgbaton._pick_from_rings(
    queue_id integer, priority integer, ring_ids integer[], open_ids integer[], is_plain boolean, tenants integer,
    limited_ids integer[], batch_size integer, free pgbaton.permit[], worker_id text, tags text[],
    inout passed integer[], out plain_last_ids bigint[], out mergeable_ids bigint[], out cut_spans pgbaton.span[],
    out keyed_first_ids bigint[], out jobs bigint, out has_repeated_key boolean, out permits pgbaton.permit[],
    out turns pgbaton.taken_turn[]
)
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_event_floor constant bigint := pgbaton._event_floor();
    v_may_pause constant boolean := pgbaton._has_timed_pauses_or_tenant_limits();
    v_is_limited constant boolean := coalesce(queue_id = any (limited_ids), false);
    v_share bigint := (batch_size - 1) / tenants + 1;
    -- Permits and cohorts are known to the next pick only once the jobs are leased.
    v_serves_one constant boolean := free is not null or pgbaton._has_cohorts();
    v_is_first_scan boolean := true;
    v_has_skipped boolean := false;
    v_replaced bigint[] := '{}';  -- the positions of locked turns that have a stand-in
    v_simple_ids integer[];  -- the lanes that _pick_simple_turns served
    v_after bigint := 0;
    v_page_size integer := 8;
    v_rows integer;
    v_turns cursor for
        select t.*, l.*, h.* from (
            select n.* from pgbaton._next_turns(
                queue_id, priority, ring_ids, open_ids, tags, passed || v_simple_ids, v_after, v_page_size
            ) as n
            order by n.place
            limit v_page_size
        ) as t
        left join lateral (
            select
                n.tenant,
                v_may_pause and exists (select from pgbaton._paused_until(n.queue_id, n.tenant, v_now)) as is_paused,
                t.ring_id is not null and not exists (
                    select from pgbaton.lane as o
                    where o.queue_id = n.queue_id and o.tenant = n.tenant and o.priority = n.priority and o.id <> n.id
                    offset 0
                ) as is_only_lane
            from pgbaton.lane as n
            where n.id = t.lane_id
            offset 0
        ) as l on true
        left join lateral (
            select n.* from pgbaton._tenant_lane_head(t.lane_id, v_event_floor) as n where l.is_only_lane offset 0
        ) as h on true;
    v_first bigint;  -- the position of the first turn that was served
    v_served text[] := '{}';
    v_is_admitted boolean := false;  -- by the limits of the queue
    v_limited_ids integer[];  -- limited_ids, if the queue has limits other than those of its tenants
    v_held text[] := '{}';  -- the limited tenants whose jobs other claims are starting
    v_at timestamptz;  -- when the tenant's limits are read; null if there is no need
    v_tenant record;
    v_capacity bigint;  -- how many jobs the tenant may start: 0 if it is paused, null if it has no limit
    v_usage pgbaton.tenant_usage;
    v_wanted integer;
    v_own record;
    v_lane_ids integer[];
    v_picked record;
    v_is_capped boolean;  -- it has used up that capacity, so its turns are retired
    v_ended pgbaton.taken_turn[];
    v_has_more boolean := false;
begin
    jobs := 0;
    -- One statement serves the first turns, if it can. It is slow to start, so it pays only for several.
    if tenants > 3 and cardinality(open_ids) = 1 and tags = '{}' and not (v_is_limited or v_serves_one) then
        select * into
            passed, plain_last_ids, mergeable_ids, cut_spans, keyed_first_ids, jobs, has_repeated_key, turns,
            v_simple_ids, v_served, v_first
        from pgbaton._pick_simple_turns(
            queue_id, priority, ring_ids, open_ids[1], is_plain, v_share, batch_size, passed
        );
        v_has_more := not coalesce(v_simple_ids <@ passed, true);
    end if;
    <<scan>>
    while jobs < batch_size loop
        v_rows := 0;
        for v_turn in v_turns loop
            v_rows := v_rows + 1;
            v_after := v_turn.place;
            if v_turn.tenant is null then
                -- Retention may delete an idle lane of a joint turn. The next round serves the other lanes.
                perform pgbaton._split_joint_turns(queue_id, priority, array[v_turn.place], array[v_turn.lane_id]);
                passed := passed || v_turn.lane_id;
                v_has_more := true;
                continue;
            end if;
            continue when v_turn.tenant = any (v_held);

            -- 1. Lock the tenant, if it has limits.
            v_capacity := case
                when v_turn.is_paused or v_is_limited and v_turn.is_only_lane and v_turn.head is null then 0
            end;
            v_at := null;
            if v_is_limited and v_capacity is null and v_turn.tenant <> all (v_served) then
                -- No tenant loses its turn because the queue is full. From here on, no limit can change.
                if not v_is_admitted then
                    exit scan when (pgbaton._acquire_permits(queue_id, 1, 0, free, batch_size + 1, null)).admitted = 0;
                    v_is_admitted := true;
                    select limited_ids into v_limited_ids from pgbaton.queue_limit as l
                    where l.queue_id = _pick_from_rings.queue_id;
                    if free is not null then  -- tenants share what the queue admits
                        v_share := least(v_share, (
                            select (sum(p.units - p.used) - 1) / tenants + 1 from unnest(free) as p
                            where p.queue_id = _pick_from_rings.queue_id
                            group by p.kind
                            order by 1
                            limit 1
                        ));
                    end if;
                end if;
                if not pgbaton._try_lock_tenant(queue_id, v_turn.tenant) then
                    v_held := v_held || v_turn.tenant;
                    passed := passed || array(select pgbaton._tenant_lanes(queue_id, v_turn.tenant));
                    continue;
                end if;
                v_at := pgbaton._now();
            end if;

            -- 2. Lock its turn.
            if v_is_first_scan
                and not pgbaton._try_lock_turn(queue_id, priority, v_turn.place, v_turn.ring_id, v_turn.lane_id)
            then
                v_has_skipped := true;
                -- Through a joint turn, or under the queue's limit, a claim also locks the turns of other workers.
                if v_turn.ring_id is null or free is not null then
                    v_replaced := v_replaced || array(select v_turn.place where pgbaton._stand_in_for_turn(
                        queue_id, priority, v_turn.lane_id, v_turn.ring_id, v_turn.place, ring_ids, tags
                    ));
                end if;
                continue;
            end if;
            continue when v_turn.tenant = any (v_served);

            -- 3. Read its lanes, and how many jobs it may start.
            v_usage := null;
            if v_turn.is_only_lane then
                v_lane_ids := array[v_turn.lane_id];
                if v_at is not null then
                    v_tenant := pgbaton._read_capacity(queue_id, v_turn.tenant, v_at, reads_lanes => true);
                    v_capacity := v_tenant.jobs;
                    v_usage := v_tenant.usage;
                end if;
            else
                v_own := pgbaton._tenant_in_turn(
                    queue_id, priority, v_turn.tenant, ring_ids,
                    case when v_replaced = '{}' then open_ids else ring_ids end,  -- a stand-in may open a ring
                    tags, passed, v_replaced, v_at
                );
                v_lane_ids := v_own.lane_ids;
                v_capacity := coalesce(v_capacity, v_own.jobs);
                v_usage := v_own.usage;
            end if;
            v_served := v_served || v_turn.tenant;
            v_first := coalesce(v_first, v_turn.place);
            v_wanted := least(v_share, batch_size - jobs, v_capacity);

            -- 4. Pick them.
            v_picked := pgbaton._pick_for_tenant(
                v_lane_ids, v_turn.watermark, v_turn.start, v_turn.head, is_plain, v_limited_ids, v_wanted, free,
                worker_id, v_event_floor, v_serves_one
            );
            jobs := jobs + v_picked.jobs;
            plain_last_ids := plain_last_ids || v_picked.plain_last_ids;
            mergeable_ids := mergeable_ids || v_picked.mergeable_ids;
            cut_spans := cut_spans || v_picked.cut_spans;
            keyed_first_ids := keyed_first_ids || v_picked.keyed_first_ids;
            has_repeated_key := has_repeated_key or v_picked.has_repeated_key;
            permits := v_picked.permits;

            -- 5. End its turn.
            v_is_capped := v_capacity is not null and v_picked.jobs = v_capacity;
            if v_turn.is_only_lane then
                turns := turns || row(
                    v_turn.ring_id, v_turn.lane_id, v_picked.jobs, v_is_first_scan,
                    v_is_capped or v_picked.jobs < v_wanted, v_usage
                )::pgbaton.taken_turn;
            elsif v_lane_ids <> '{}' then
                -- At max_running it needs no joint turn, since each job that ends adds one.
                if v_is_first_scan and v_picked.jobs = v_own.slots then
                    perform from pgbaton._take_joint_turns(queue_id, priority, v_own.positions);
                    v_own.positions := '{}';
                end if;
                v_ended := pgbaton._rotate_lanes(
                    queue_id, priority, v_turn.tenant, v_lane_ids, v_own.ring_ids, v_own.own_ids, v_own.positions,
                    v_picked.jobs, v_picked.lanes_read, v_picked.empty_ids, v_picked.short_ids, v_usage, v_is_capped,
                    v_is_first_scan
                );
                -- A claim that can use up the queue's limit also moves the tenant's turns with other workers.
                if free is not null and v_is_first_scan and v_picked.jobs > 0 and not v_is_capped then
                    if exists (select from unnest(free) as p where p.queue_id = _pick_from_rings.queue_id
                        group by p.kind having sum(p.units - p.used) <= batch_size)
                    then
                        turns := turns || pgbaton._turns_of_other_pools(
                            queue_id, priority, v_turn.tenant, v_turn.place, v_lane_ids, v_picked.jobs
                        );
                    end if;
                end if;
                turns := turns || v_ended;
            end if;

            -- 6. Note the lanes that have no more jobs for this claim.
            if v_wanted = 0 or v_picked.jobs < v_wanted and v_picked.lanes_read = cardinality(v_lane_ids) then
                passed := passed || v_lane_ids;
            else
                passed := passed || v_picked.short_ids;
                v_has_more := true;
            end if;
            if jobs = batch_size or cardinality(v_served) > 999
                or v_picked.jobs > 0 and (v_serves_one or permits is not null)
            then
                v_has_more := jobs > 0 or cardinality(passed) < 10000;  -- bounds the work of one claim
                exit scan;
            end if;
        end loop;
        if v_rows = v_page_size then  -- there may be more turns
            v_page_size := 4 * v_page_size;
        else
            exit when not (v_is_first_scan and v_has_skipped);
            v_is_first_scan := false;
            v_replaced := '{}';
            v_after := 0;
        end if;
    end loop;
    if not v_has_more then
        passed := passed || ring_ids;
    end if;
    if random() * 32 < cardinality(v_served) then  -- once in about 32 turns
        perform pgbaton._advance_joint_turns(queue_id, v_first);
    end if;
end;
$$;
