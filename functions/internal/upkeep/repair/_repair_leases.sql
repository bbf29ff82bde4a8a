-- Repairs leases that were granted by a clock which has since been set back. Jobs of workers without a recent heartbeat
-- are recovered, and other leases restart now. Skips locked spans.
-- ahead: how far the clock was ahead; null if extended leases have already been shortened, which must happen only once.
create or replace function pgbaton._repair_leases(at timestamptz, ahead interval)
returns void
language plpgsql volatile
as $$
declare
    v_limit constant timestamptz := at + interval '1 minute';
    v_max_lost constant integer := pgbaton._row_limit_in_time(1000);
    v_max_rows constant integer := pgbaton._row_limit_in_time(10000);
    v_lost_ids bigint[];
    v_is_left boolean;
    v_count bigint;
begin
    -- A worker without a recent heartbeat is presumed dead. Its spans are locked here, since _detach_jobs would wait.
    with held as materialized (
        select s.lo, s.hi from pgbaton.held_span as s where s.lease_until > at and s.claimed_at > v_limit
    ), lost as materialized (
        select s.lo, s.hi from pgbaton.span as s
        where s.lo = any (array(select h.lo from held as h)) and s.hi = any (array(select h.hi from held as h))
            and s.lease_until > at and not exists (
                select from pgbaton.worker as w
                where w.worker_id = s.worker_id and w.heartbeat_at > at - interval '2 minutes'
            )
        order by s.lo
        limit v_max_lost
        for update skip locked
    )
    select array(select generate_series(l.lo, l.hi) from lost as l), (select count(*) = v_max_lost from lost)
    into v_lost_ids, v_is_left;
    if v_lost_ids <> '{}' then
        perform pgbaton._recover(
            pgbaton._detach_jobs(v_lost_ids, array['active', 'cancelling']::pgbaton.job_state[]),
            'the clock was set back'
        );
    end if;
    -- The other leases restart now, with their original length, once no lost job is left among them.
    with held as materialized (
        select s.lo, s.hi from pgbaton.held_span as s where s.lease_until > at and s.claimed_at > v_limit
    ), locked as materialized (
        select s.lo, s.hi from pgbaton.span as s
        where s.lo = any (array(select h.lo from held as h)) and s.hi = any (array(select h.hi from held as h))
            and s.lease_until > at and s.claimed_at > v_limit and not v_is_left
        order by s.lo
        limit v_max_rows
        for update skip locked
    )
    update pgbaton.span as s
    set lease_until = at + (s.lease_until - s.claimed_at), claimed_at = at, started_at = least(s.started_at, at)
    where s.lo = any (array(select l.lo from locked as l)) and s.hi = any (array(select l.hi from locked as l));
    get diagnostics v_count = row_count;
    perform pgbaton._note_work_left(v_is_left or v_count = v_max_rows);
    -- A lease that was claimed earlier and extended under the wrong clock looks like a long one. If it has more time
    -- left than the clock was ahead, it is shortened by that much, but not below its queue's lease.
    with held as materialized (
        select s.lo, s.hi from pgbaton.held_span as s
        where ahead is not null and s.claimed_at <= v_limit and s.lease_until > at + greatest(
            ahead, (select q.lease from pgbaton.queue as q where q.id = s.queue_id offset 0)
        )
    ), locked as materialized (
        select s.lo, s.hi from pgbaton.span as s
        where s.lo = any (array(select h.lo from held as h)) and s.hi = any (array(select h.hi from held as h))
            and s.lease_until > at + ahead
        order by s.lo
        for update skip locked
    )
    update pgbaton.span as s
    set lease_until = greatest(
        s.lease_until - ahead, at + (select q.lease from pgbaton.queue as q where q.id = s.queue_id)
    )
    where s.lo = any (array(select l.lo from locked as l)) and s.hi = any (array(select l.hi from locked as l));
end;
$$;
