-- When the rate limits and the timed pause of a queue allow its next job to start; null if they do at the given time.
create or replace function pgbaton._next_start(queue_id integer, at timestamptz)
returns timestamptz
language plpgsql stable
as $$
begin
    return greatest((select p.ends_at from pgbaton._paused_until(queue_id, '', at) as p), (
        select max(f.free_at)
        from pgbaton.queue_limit as l
        cross join lateral (
            select min(case when h.used < h.units then at else h.free_at end) as free_at
            from pgbaton._permits(l, at) as h
        ) as f
        where l.queue_id = _next_start.queue_id and l.kind in ('rate', 'burst') and f.free_at > at
    ));
end;
$$;
