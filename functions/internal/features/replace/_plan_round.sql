-- Decides how many of these requests form a round, at least one, and what each of them meets. Their dedup ids are
-- distinct. The results have an entry for each request of the round.
-- earlier: how many requests of the list came before; null for a single job.
-- kept_ids: queued jobs that could not be detached.
-- outcomes: duplicate, rejected, or enqueued without a job_id for a job to add.
-- queued_ids, known_ids: the jobs to replace: the _queued_span of its key, and any other job that has its dedup id.
-- freed_ids: the job whose dedup id it takes over without replacing it.
-- Raises PB006 or 40001.
create or replace function pgbaton._plan_round(
    queue pgbaton.queue, requests pgbaton.enqueue_request[], earlier integer, kept_ids bigint[],
    out outcomes pgbaton.enqueue_outcome[], out queued_ids bigint[], out known_ids bigint[], out freed_ids bigint[]
)
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_row record;
    v_no integer := 0;
    v_replaces boolean;
    v_is_moving boolean;  -- it makes a delayed job due, which then goes to the end of its line
    v_are_all_moving boolean := true;
    v_has_parents boolean := false;
    v_keys text[];
    v_known_id bigint;
    v_queued_id bigint;
    v_freed_id bigint;
    v_outcome text;
begin
    for v_row in
        select
            r.dedup_id, r.on_duplicate, r.lane_id, r.run_at, r.debounce, r.max_wait, r.after is not null as has_parents,
            coalesce(r.singleton_key, '') as key,
            queue.policy in ('short', 'stately', 'exclusive')
                or queue.policy = 'singleton' and s.held_key is not null as takes_key,
            d.job_id as known_id, q.lo as queued_id, q.state as queued_state,
            j.id = d.job_id and j.lane_id = r.lane_id as is_same_lane, coalesce(j.waits_since, j.created_at) as since,
            queue.policy <> 'standard' and s.singleton_key <> coalesce(r.singleton_key, '')
                and s.state in ('pending', 'waiting') as changes_key,
            case
                when q.state = 'pending' and not q.ready then q.run_at
                when s.state = 'pending' and not s.ready then s.run_at
            end as delayed_until
        from unnest(requests) as r
        left join lateral (
            -- An ordered range, so that the planner cannot read the queue's ids by the index on job_id.
            select n.job_id from pgbaton.dedup as n
            where n.queue_id = queue.id and n.dedup_id between r.dedup_id and r.dedup_id and n.job_id <> 0
            order by n.dedup_id
            limit 1
        ) as d on true
        left join lateral pgbaton._queued_span(queue, r.singleton_key) as q on true
        left join lateral (
            select n.id, n.lane_id, n.created_at, n.waits_since from pgbaton.job as n
            where n.id = coalesce(q.lo, d.job_id)
            offset 0
        ) as j on true
        left join lateral (
            select n.singleton_key, n.state, n.ready, n.run_at, n.held_key from only pgbaton.span as n
            where cardinality(requests) > 1 and d.job_id is not null and pgbaton._covers(n.lo, n.hi, d.job_id)
            order by n.lo desc
            limit 1
        ) as s on true
    loop
        v_replaces := v_row.on_duplicate is not distinct from 'replace';
        if cardinality(requests) > 1 then
            v_is_moving := v_replaces and v_row.delayed_until is not null and v_now = pgbaton._replacement_time(
                v_row.run_at, v_row.debounce, v_row.max_wait, nullif(v_row.delayed_until, 'infinity'), v_row.since,
                v_now
            );
            exit when v_row.key = any (v_keys) or v_row.changes_key and v_no > 0
                or v_is_moving and not v_are_all_moving;
            v_are_all_moving := v_are_all_moving and v_is_moving;
            if v_row.takes_key then
                v_keys := array_append(v_keys, v_row.key);
            end if;
        end if;

        v_known_id := v_row.known_id;
        v_queued_id := v_row.queued_id;
        v_freed_id := null;
        v_outcome := 'enqueued';
        if v_known_id is null or v_replaces and v_row.is_same_lane then
            null;
        elsif exists (select from pgbaton._other_work(queue.id, v_row.dedup_id, v_row.lane_id, v_replaces)) then
            if not pgbaton._frees_dedup_id(v_known_id) then
                perform pgbaton._refuse_other_work(
                    queue, v_row.dedup_id, v_row.lane_id, earlier + v_no + 1, v_replaces
                );
            end if;
            v_known_id := null;
        elsif v_replaces then
            null;  -- it needs even a cancelled job: that, or what it waited for, may still be running
        elsif pgbaton._frees_dedup_id(v_known_id) then
            exit when v_has_parents;  -- it takes over the children that are recorded by then
            v_freed_id := v_known_id;
            v_known_id := null;
        elsif v_row.on_duplicate = 'error' then
            perform pgbaton._refuse_duplicate(queue, v_row.dedup_id);
        else
            v_outcome := 'duplicate';
        end if;
        if v_queued_id is null or v_outcome = 'duplicate' then
            null;
        elsif (case
            when v_replaces then v_row.queued_state not in ('pending', 'waiting') or v_queued_id = any (kept_ids)
            else not pgbaton._expire_if_late(v_queued_id)
        end) then
            v_outcome := format('rejected: the policy %s allows no further job of this key', queue.policy);
        end if;

        v_no := v_no + 1;
        v_replaces := v_replaces and v_outcome = 'enqueued';
        outcomes[v_no] := row(
            coalesce(earlier, 0) + v_no, case when v_outcome = 'duplicate' then v_known_id end, v_outcome
        );
        queued_ids[v_no] := case when v_replaces then v_queued_id end;
        known_ids[v_no] := case when v_replaces then nullif(v_known_id, v_queued_id) end;
        freed_ids[v_no] := case when v_outcome = 'enqueued' then v_freed_id end;
        v_has_parents := v_has_parents or v_row.has_parents;
        exit when v_row.changes_key;
    end loop;
end;
$$;
