-- The jobs that are due, or whose lease has ended, but are not claimable, because no claim or maintenance has run since
-- before the given time. Reads the leased jobs and the first 20 delayed ones of each queue and state.
create or replace function pgbaton._overdue_lanes(queue_ids integer[], at timestamptz, before timestamptz)
returns table (queue_id integer, lane_id integer, since timestamptz)
language plpgsql volatile
as $$
begin
    if exists (select from pgbaton.watermark as w where w.kind = 'sweep' and w.lane_id = 0 and w.recorded_at >= before)
    then
        return;
    end if;
    return query
    select s.queue_id, s.lane_id, greatest(s.run_at, s.changed_at)
    from unnest(queue_ids) as q (id)
    cross join lateral pgbaton._delayed_spans(q.id, '{pending,retry,unknown_retry}', 20) as s
    where case when s.run_at < before then
        (select t.status = 'ready' from pgbaton._span_status(s, at, at) as t)
    end
    union all
    select s.queue_id, s.lane_id, s.lease_until from pgbaton.held_span as s
    where (s.state = 'active' and s.lease_until < before and s.queue_id in (select unnest(queue_ids))) is true;
end;
$$;
