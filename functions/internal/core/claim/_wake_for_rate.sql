-- Notifies idle workers of the jobs that a claim left in these queues, if they have a rate limit. Call it after the
-- claim. No transaction announces that a rate has refilled, and only one of the workers that take turns waits for that
-- time. It may just have filled its capacity, and the remaining jobs would then wait for a standby.
create or replace function pgbaton._wake_for_rate(limited_ids integer[])
returns void
language plpgsql volatile
as $$
declare
    v_sleepers_from constant bigint := pgbaton._sleeper_floor();
    v_queue record;
    v_next_start timestamptz;
begin
    for v_queue in
        select q.id, q.policy from pgbaton.queue as q
        where q.id = any (limited_ids)
            and exists (select from pgbaton.queue_limit as l where l.queue_id = q.id and l.kind in ('rate', 'burst'))
            and exists (
                select from pgbaton.sleeper as s
                where s.id >= v_sleepers_from and s.takes_turns and (s.queue_ids is null or q.id = any (s.queue_ids))
            )
        order by q.id
    loop
        v_next_start := pgbaton._next_start(v_queue.id, pgbaton._now());
        -- Two, so that a large refill reaches all workers in a few rounds.
        perform pgbaton._wake_limited_queue(v_queue.id, v_queue.policy, v_next_start, max_sleepers => 0, jobs => 2);
    end loop;
end;
$$;
