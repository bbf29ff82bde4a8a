-- Splits the spans of a batch that was just added to a standard queue into one for each job, keeping their order.
-- Batches with dedup ids need this: replacing a job locks its span until commit, which must not hide other jobs from
-- claims.
create or replace function pgbaton._separate_jobs(job_ids bigint[])
returns void
language plpgsql volatile
as $$
begin
    if not exists (select from pgbaton.ready_span as s where s.hi = any (job_ids) and s.lo < s.hi)
        and not exists (select from only pgbaton.span as s where s.lo = any (job_ids) and s.lo < s.hi)
    then
        return;
    end if;
    with ready as (
        delete from pgbaton.ready_span as s where s.hi = any (job_ids) returning s.*
    )
    insert into pgbaton.ready_span (lo, hi, position, run_at, day, queue_id, lane_id, state, ready, singleton_key)
    select
        g.id, g.id, nextval('pgbaton.position_seq'), s.run_at, s.day, s.queue_id, s.lane_id, s.state, true,
        s.singleton_key
    from ready as s
    cross join lateral generate_series(s.lo, s.hi) as g (id)
    order by g.id;

    with scheduled as (
        delete from only pgbaton.span as s where s.lo = any (job_ids) returning s.*
    )
    insert into pgbaton.span (lo, hi, position, run_at, day, queue_id, lane_id, state, ready, singleton_key)
    select
        g.id, g.id, s.position + (g.id - s.hi), s.run_at, s.day, s.queue_id, s.lane_id, s.state, false, s.singleton_key
    from scheduled as s
    cross join lateral generate_series(s.lo, s.hi) as g (id)
    order by g.id;
end;
$$;
