-- The attempts of each queue that failed from since to just before until. Exact up to max_rows in all queues together,
-- and otherwise estimated from that many.
create or replace function pgbaton._estimate_failures(since timestamptz, until timestamptz, max_rows integer)
returns table (queue_id integer, attempts bigint)
language plpgsql stable
as $$
declare
    v_slices constant integer := case when exists (
        select from pgbaton.job_error_default as e where e.failed_at >= since and e.failed_at < until offset max_rows
    ) then 1024 else 1 end;
begin
    return query
    select l.queue_id, sum(f.attempts)::bigint
    from (
        select r.job_id, pgbaton._slice_weight(r.turn, max(r.turn) over (), v_slices) as attempts
        from (
            select s.turn, e.job_id
            from pgbaton._time_slices(since, until, v_slices) as s
            cross join lateral (
                select o.job_id from pgbaton.job_error_default as o
                where o.failed_at >= s.starts_at and o.failed_at < s.ends_at
                offset 0
            ) as e
            limit max_rows
        ) as r
    ) as f
    cross join lateral (select o.lane_id from pgbaton.job as o where o.id = f.job_id offset 0) as j
    cross join lateral (select o.queue_id from pgbaton.lane as o where o.id = j.lane_id offset 0) as l
    group by l.queue_id;
end;
$$;
