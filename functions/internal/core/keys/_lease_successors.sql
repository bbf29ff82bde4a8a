-- Gives the first job of each span from _lock_successors the baton and a lease, and returns those jobs in the order of
-- their positions. One update has the effect of _promote and _lease_in_place. lease: null uses the queue's.
create or replace function pgbaton._lease_successors(
    los bigint[], his bigint[], old_tokens bigint[], worker_id text, lease_token bigint, lease interval
)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_span pgbaton.span;
    v_leased pgbaton.span[];
begin
    for v_span in
        update only pgbaton.span as s
        set
            hi = s.lo,
            state = 'active',
            held_key = s.singleton_key,
            slot = 0,
            position = nextval('pgbaton.position_seq'),
            attempt = s.attempt + 1,
            lease_token = _lease_successors.lease_token,
            lease_until = pgbaton._add_interval(v_now, coalesce(lease, pgbaton._queue_lease(s.queue_id))),
            claimed_at = v_now,
            changed_at = null,
            worker_id = _lease_successors.worker_id
        where s.lo = any (los)
        returning s.*
    loop
        v_leased := v_leased || v_span;
    end loop;
    if his <> los then
        perform pgbaton._split_rest(v_leased, los, his, old_tokens);
    end if;
    return v_leased;
end;
$$;
