-- Witnesses for _find_waits: the holders of FIFO keys that have kept the next job waiting for longest_wait by failing,
-- snoozing or being delayed. The queue's own longest_wait excuses none of that. A holder that has just been claimed
-- counts as what it was before, so that the finding does not come and go with its attempts.
-- Reads the leased jobs and, of each queue, the first 1,000 delayed ones by state and the first 10,000 snoozed ones.
create or replace function pgbaton._waiting_keys(at timestamptz, queue_ids integer[])
returns table (
    queue_id integer, hold text, job_id bigint, since timestamptz, until timestamptz, is_alert boolean, subject jsonb
)
language plpgsql volatile
as $$
declare
    v_before constant timestamptz := pgbaton._long_ago(at);
    v_fifo_ids constant integer[] := array(
        select q.id from pgbaton.queue as q where q.policy = 'fifo' and (queue_ids is null or q.id = any (queue_ids))
    );
begin
    if v_fifo_ids = '{}' then
        return;
    end if;
    return query
    select
        (s.span).queue_id, h.hold, (s.span).lo, h.since,
        case when h.hold in ('snooze', 'delay') then (s.span).run_at end, h.hold not in ('snooze', 'delay'),
        jsonb_build_object('singleton_key', (s.span).held_key)
    from (
        select d as span from unnest(v_fifo_ids) as q (id)
        cross join lateral pgbaton._delayed_spans(q.id, '{pending,retry,unknown_retry}', 1000) as d
        where d.state <> 'retry' or d.extra_attempts is null
        union all
        select d from unnest(v_fifo_ids) as q (id)
        cross join lateral pgbaton._delayed_spans(q.id, '{retry}', 10000) as d
        where d.extra_attempts is not null
        union all
        select d from only pgbaton.span as d
        where d.lease_until is not null and (
            d.policy is null and (d.attempt > 1 or d.extra_attempts is not null) and d.queue_id = any (v_fifo_ids)
        ) is true
    ) as s
    cross join lateral pgbaton._next_in_key((s.span).queue_id, (s.span).held_key) as n
    cross join lateral (
        select 'repeated snoozes', greatest(r.snoozed_since, n.since) from pgbaton.job_report as r
        where r.job_id = (s.span).lo and r.snooze_count > 1 and r.snoozed_since < v_before and case
            when (s.span).lease_until is null then r.snooze_attempt = (s.span).attempt + 1
            else r.snooze_attempt = (s.span).attempt and (s.span).claimed_at > at - interval '1 minute'
        end
        union all
        select t.hold, coalesce(case when t.hold = 'backoff' then pgbaton._first_failure((s.span).lo) end, n.since)
        from pgbaton._time_hold((s.span).lo, s.span, at) as t
        where (t.snoozes > 1) is not true
        union all
        select 'backoff', f.at from pgbaton._first_failure((s.span).lo) as f (at)
        where (s.span).lease_until > _waiting_keys.at and (s.span).attempt > 1 and (s.span).claimed_at >= v_before
            and f.at < v_before
    ) as h (hold, since)
    where (s.span).held_key is not null and n.since < v_before;
end;
$$;
