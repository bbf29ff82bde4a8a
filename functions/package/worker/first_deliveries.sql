-- Lets a gateway accept a job's id alone as the name of its first delivery. Returns a row for each of the jobs that is
-- in this queue or its history, in input order. lease_token is that of the job's first claim while that claim can still
-- be reported, and otherwise null. It is never the token of a later claim, even if a release gave that the same attempt
-- number.
-- May be null: lease_token.
-- Raises PB001, PB009, 2202E or 22004.
create or replace function pgbaton.first_deliveries(queue text, job_ids bigint[])
returns table (job_id bigint, lease_token bigint)
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
begin
    perform pgbaton._require_action(v_queue, 'work'), pgbaton._check_ids(job_ids);
    -- A release takes the attempt back, but sets extra_attempts.
    return query
    select i.id, case when j.attempt = 1 and j.extra_attempts is null then j.lease_token end
    from unnest(job_ids) with ordinality as i (id, ordinal)
    cross join lateral (
        select s.queue_id, s.attempt, s.extra_attempts, s.lease_token from pgbaton.span as s
        where pgbaton._covers(s.lo, s.hi, i.id)
        union all
        select h.queue_id, h.attempt, h.extra_attempts, h.lease_token from pgbaton.job_history as h
        where pgbaton._covers(h.lo, h.hi, i.id)
        limit 1
    ) as j
    where i.id > 0 and j.queue_id = v_queue.id
    order by i.ordinal;
end;
$$;
