-- The keys of these FIFO queues whose holder has been snoozed repeatedly, and since when that has held up the next job.
-- A holder that has run for less than a minute since its last snooze still counts. Reads the leased jobs and, of each
-- queue, the 10,000 retries and snoozed jobs that are due first.
create or replace function pgbaton._snoozed_holders(queue_ids integer[], at timestamptz)
returns table (queue_id integer, singleton_key text, job_id bigint, snoozes bigint, since timestamptz)
language plpgsql stable
as $$
begin
    return query
    select s.queue_id, s.held_key, s.lo, r.snooze_count, greatest(r.snoozed_since, w.since)
    from (
        select d.queue_id, d.lo, d.held_key, d.attempt + 1 as attempt
        from unnest(queue_ids) as q (id)
        cross join lateral pgbaton._delayed_spans(q.id, '{retry}', 10000) as d
        where d.held_key is not null and d.extra_attempts is not null
        union all
        select h.queue_id, h.lo, h.held_key, h.attempt from only pgbaton.span as h
        where queue_ids <> '{}' and h.lease_until is not null and (
            h.held_key is not null and h.extra_attempts is not null and h.claimed_at > at - interval '1 minute'
            and h.queue_id = any (queue_ids)
        ) is true
    ) as s
    cross join lateral (
        select n.snooze_count, n.snoozed_since from pgbaton.job_report as n
        where n.job_id = s.lo and n.snooze_attempt = s.attempt and n.snooze_count > 1
        offset 0
    ) as r
    cross join lateral pgbaton._next_in_key(s.queue_id, s.held_key) as w;
end;
$$;
