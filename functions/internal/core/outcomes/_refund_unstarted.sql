-- Refunds rate limits when a worker ends the attempts of these detached spans: the jobs that their key batches reserved
-- will not start, so they stop counting. So do the spans' own jobs if are_unstarted.
create or replace function pgbaton._refund_unstarted(spans pgbaton.span[], are_unstarted boolean)
returns void
language plpgsql volatile
as $$
begin
    if are_unstarted and pgbaton._has_timed_pauses_or_tenant_limits() then
        perform pgbaton._refund_tenant_starts(spans);
    end if;
    perform pgbaton._refund_starts(s.queue_id, s.singleton_key, s.lease_token, s.claimed_at, n.jobs::integer)
    from unnest(spans) as s
    cross join lateral (
        select case when are_unstarted then s.hi - s.lo + 1 else 0 end + coalesce(sum(r.hi - r.lo + 1), 0) as jobs
        from only pgbaton.span as r
        where r.lease_token = s.lease_token and pgbaton._is_in_key_batch(r)
            and (r.queue_id, r.singleton_key) is not distinct from (s.queue_id, s.held_key)
    ) as n
    where s.lease_until is not null and n.jobs > 0
        and (select q.is_limited from pgbaton.queue as q where q.id = s.queue_id);
end;
$$;
