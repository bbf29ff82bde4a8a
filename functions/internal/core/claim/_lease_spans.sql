-- Leases the jobs of standard queues that _pick_jobs returned as plain_last_ids, mergeable_ids, cut_span and
-- cut_spans, and returns the rows that it inserted into leased_span. Consecutive jobs of mergeable_ids are merged into
-- one span if they have the same lane and day, so that individually enqueued jobs are cheap to complete. A null lease
-- means that of each job's queue.
create or replace function pgbaton._lease_spans(
    plain_last_ids bigint[], mergeable_ids bigint[], cut_span pgbaton.span, worker_id text, lease_token bigint,
    at timestamptz, lease interval, cut_spans pgbaton.span[] default null
)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_spans pgbaton.span[] := '{}';
    v_span pgbaton.span;
    v_lease interval;
    v_leased pgbaton.span[];
    v_merged pgbaton.span[];
begin
    if cut_span.lo is null and cardinality(plain_last_ids || mergeable_ids) = 1 then
        delete from pgbaton.ready_span as s where s.hi = (plain_last_ids || mergeable_ids)[1]
        returning s.* into cut_span;
        plain_last_ids := null;
    elsif cardinality(mergeable_ids) > 0 then
        with taken as (
            delete from pgbaton.ready_span as s where s.hi = any (mergeable_ids)
            returning s.lo, s.position, s.day, s.queue_id, s.lane_id
        ), marked as (
            select t.*, t.lo - row_number() over (partition by t.lane_id order by t.lo) as run from taken as t
        ), leased as (
            insert into pgbaton.leased_span (
                lo, hi, position, lease_token, lease_until, claimed_at, day, queue_id, lane_id, state, attempt, ready,
                worker_id
            )
            select
                min(m.lo), max(m.lo), min(m.position) + (max(m.lo) - min(m.lo)), _lease_spans.lease_token,
                pgbaton._add_interval(
                    at, coalesce(_lease_spans.lease, (select q.lease from pgbaton.queue as q where q.id = m.queue_id))
                ),
                at, m.day, m.queue_id, m.lane_id, 'active', 1, false, _lease_spans.worker_id
            from marked as m
            -- Grouping by blocks of 64 ids enforces the maximum size of a span.
            group by m.lane_id, m.queue_id, m.day, m.run, (m.lo - 1) / 64
            returning *
        )
        select array_agg(l::pgbaton.span) into v_merged from leased as l;
    end if;
    if cardinality(plain_last_ids) > 0 then
        with taken as (delete from pgbaton.ready_span as s where s.hi = any (plain_last_ids) returning s.*)
        select array_agg(t::pgbaton.span) into v_spans from taken as t;
    end if;
    foreach v_span in array case when cut_span.lo is null then v_spans else v_spans || cut_span end || cut_spans loop
        if lease is null then
            select q.lease into v_lease from pgbaton.queue as q where q.id = v_span.queue_id;
        end if;
        v_leased := array_append(v_leased, pgbaton._make_span(
            lo => v_span.lo, hi => v_span.hi, lane_position => v_span.position, key_position => null,
            lease_token => lease_token, lease_until => pgbaton._add_interval(at, coalesce(lease, v_lease)),
            claimed_at => at, started_at => v_span.started_at, run_at => v_span.run_at, changed_at => null,
            day => v_span.day, queue_id => v_span.queue_id, lane_id => v_span.lane_id, state => 'active',
            attempt => v_span.attempt + 1, extra_attempts => v_span.extra_attempts, slot => null, ready => false,
            singleton_key => v_span.singleton_key, held_key => null, worker_id => worker_id, policy => null
        ));
    end loop;
    if v_leased is not null then
        insert into pgbaton.leased_span select s.* from unnest(v_leased) as s;
    end if;
    return v_merged || v_leased;
end;
$$;
