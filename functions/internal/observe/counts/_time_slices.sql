-- Cuts a period into equal slices, a power of two. In the order of turn, any first few of them are spread over the
-- whole period. Must stay inlinable.
create or replace function pgbaton._time_slices(since timestamptz, until timestamptz, slices integer)
returns table (turn integer, starts_at timestamptz, ends_at timestamptz)
language sql stable
as $$
    -- 633 / 1024 is close to the golden ratio.
    select
        n.turn, since + make_interval(secs => date_part('epoch', until - since) * (n.turn * 633 % slices) / slices),
        since + make_interval(secs => date_part('epoch', until - since) * (n.turn * 633 % slices + 1) / slices)
    from generate_series(0, slices - 1) as n (turn)
$$;
