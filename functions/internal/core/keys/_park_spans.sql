-- Handles spans that a claim picked but could not lease. Jobs of paused keys are parked until the key is resumed. If a
-- key has several holders, all but one go back to waiting, and the audit log records it.
create or replace function pgbaton._park_spans(los bigint[])
returns void
language plpgsql volatile
as $$
begin
    perform pgbaton._park_paused_jobs(los);
    -- No call should give a key several holders. If it has them, the running one keeps the baton, or else the first.
    with broken as materialized (
        select s.lo, s.queue_id, s.held_key, (
            select o.lo from pgbaton._key_holders(s.queue_id, s.held_key) as o
            order by o.slot <> 0, o.key_position, o.lo
            limit 1
        ) as keeper
        from only pgbaton.span as s
        where s.lo = any (los) and coalesce(s.ready, false) and s.held_key is not null
    ), surplus as (
        select b.lo from broken as b where b.lo <> b.keeper
        union
        select o.lo from broken as b
        cross join lateral pgbaton._key_holders(b.queue_id, b.held_key) as o
        where o.lo <> b.keeper
    ), chosen as materialized (
        select o.lo, o.queue_id, o.held_key from only pgbaton.span as o
        where o.lo = any (array(select u.lo from surplus as u)) and o.state in ('pending', 'retry', 'unknown_retry')
        for update skip locked
    ), demoted as (
        update only pgbaton.span as s
        set held_key = null, ready = false, state = 'waiting', lease_token = null, slot = pgbaton._slot(
                s.policy, 'waiting', s.claimed_at, s.attempt, null, s.lo
            )
        from chosen as c where s.lo = c.lo
    ), queued as (
        insert into pgbaton.baton_release (queue_id, singleton_key)
        select c.queue_id, c.held_key from chosen as c
    )
    insert into pgbaton.audit (at, actor, action, queue, job_id, singleton_key, reason)
    select
        pgbaton._now(), pgbaton._actor(), 'set_aside', q.name, c.lo, c.held_key,
        'the key had several jobs at once; this one waits again'
    from chosen as c
    inner join pgbaton.queue as q on q.id = c.queue_id;
end;
$$;
