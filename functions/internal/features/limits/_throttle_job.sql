-- Defers a job until the rate of its key allows it to start, and returns that time; null if it may start now. The job
-- must be claimable, hold its key and be locked by the caller. It keeps the key and loses no attempt.
create or replace function pgbaton._throttle_job(lo bigint, queue_id integer, singleton_key text)
returns timestamptz
language plpgsql volatile
as $$
declare
    v_later timestamptz;
begin
    select max(pgbaton._next_key_start(
        _throttle_job.queue_id, _throttle_job.singleton_key, l.size, l.refill, pgbaton._now()
    ))
    into v_later
    from pgbaton.queue_limit as l
    where l.queue_id = _throttle_job.queue_id and l.kind in ('key_rate', 'key_burst');
    if v_later is not null then
        update only pgbaton.span as s set ready = false, run_at = v_later where s.lo = _throttle_job.lo;
        update pgbaton.key_start as k set put_off_until = v_later
        where k.ctid = any (array(
            select n.ctid from pgbaton.key_start as n
            where n.queue_id = _throttle_job.queue_id and n.singleton_key = _throttle_job.singleton_key
            order by n.queue_id desc, n.singleton_key desc, n.version desc
            limit 1
            for update skip locked
        ));
    end if;
    return v_later;
end;
$$;
