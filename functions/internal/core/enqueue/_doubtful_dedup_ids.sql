-- The rows of a batch whose dedup id is taken by a job that may have freed it, and whether it has. A batch that is sent
-- again has neighbouring jobs, so one look at each block of 64 ids spares most of them _frees_dedup_id.
-- run_payloads: for the rows of Spark runs, as in _frees_dedup_id.
create or replace function pgbaton._doubtful_dedup_ids(queue_id integer, dedup_ids text[], run_payloads jsonb[])
returns table (dedup_id text, job_id bigint, is_free boolean)
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
begin
    return query
    select r.dedup_id, r.job_id, pgbaton._frees_dedup_id(r.job_id, r.payload)
    from (
        select
            min(d.job_id) as lo, max(d.job_id) as hi, array_agg(u.dedup_id) as dedup_ids,
            array_agg(d.job_id) as job_ids, array_agg(u.payload) as payloads
        from unnest(dedup_ids, run_payloads) as u (dedup_id, payload)
        cross join lateral (
            select o.job_id from pgbaton.dedup as o
            where o.queue_id = _doubtful_dedup_ids.queue_id and o.dedup_id = u.dedup_id and o.job_id <> 0
            offset 0
        ) as d
        group by d.job_id / 64
        offset 0
    ) as b
    cross join lateral unnest(b.dedup_ids, b.job_ids, b.payloads) as r (dedup_id, job_id, payload)
    where exists (
        select from pgbaton.job_history as h
        where pgbaton._overlaps(h.lo, h.hi, b.lo, b.hi) and (h.state <> 'completed') is true
        union all
        select from pgbaton.span as s
        where pgbaton._overlaps(s.lo, s.hi, b.lo, b.hi) and (s.state = 'cancelling') is true
        union all
        select from pgbaton.job as j where j.id between b.lo and b.hi and (j.expires_at <= v_now) is true
    );
end;
$$;
