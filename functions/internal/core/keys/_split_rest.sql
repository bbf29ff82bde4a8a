-- Inserts the waiting jobs that were cut off these new holders. los, his and lease_tokens describe their spans before.
-- The next seven jobs get a span each, so that passing the baton to them splits nothing.
create or replace function pgbaton._split_rest(
    holders pgbaton.span[], los bigint[], his bigint[], lease_tokens bigint[]
)
returns void
language plpgsql volatile
as $$
begin
    insert into pgbaton.span (
        lo, hi, position, key_position, run_at, day, queue_id, lane_id, state, ready, singleton_key, policy,
        lease_token
    )
    select
        n.lo, n.hi, p.key_position + (n.hi - p.lo), p.key_position + (n.lo - p.lo), p.run_at, p.day, p.queue_id,
        p.lane_id, 'waiting', false, p.singleton_key, p.policy, r.lease_token
    from unnest(holders) as p
    inner join unnest(los, his, lease_tokens) as r (lo, hi, lease_token) on r.lo = p.lo
    cross join lateral (
        select g.lo, case when g.lo < p.lo + 8 then g.lo else r.hi end as hi
        from generate_series(p.lo + 1, least(p.lo + 8, r.hi)) as g (lo)
    ) as n;
end;
$$;
