-- Locks, in id order, the spans of those jobs that are live. If states is not null, locks only spans that are in one of
-- them and are not reserved.
create or replace function pgbaton._lock_live_spans(job_ids bigint[], states pgbaton.job_state[] default null)
returns void
language plpgsql volatile
as $$
begin
    perform from (
        select distinct s.lo, s.hi from pgbaton._id_runs(job_ids) as r
        cross join lateral (
            select n.lo, n.hi from pgbaton.span as n where pgbaton._overlaps(n.lo, n.hi, r.first, r.last) offset 0
        ) as s
        order by s.lo
        offset 0
    ) as f
    cross join lateral (
        -- Both ends, because ready_span is indexed by hi and the others by lo.
        select from pgbaton.span as s
        where s.lo = f.lo and s.hi = f.hi and (states is null or s.state = any (states)
            and not pgbaton._is_reserved(s.state, s.lease_token, s.queue_id, s.singleton_key))
        for update
    ) as l;
end;
$$;
