-- Chooses which _source_rows to read: the first row_limit of each returned period, each standing for weight rows.
-- Up to max_rows, that is all of them. Beyond that, periods with many rows are quartered again and again, and only some
-- of those are followed. Quiet parts drop out at no cost, so a burst is estimated as well as steady traffic.
create or replace function pgbaton._sample_periods(
    source text, id integer, since timestamptz, until timestamptz, max_rows integer
)
returns table (starts_at timestamptz, ends_at timestamptz, row_limit integer, weight double precision)
language plpgsql stable
as $$
declare
    v_few constant integer := sqrt(max_rows);
    v_followed constant integer := v_few / 2;
    v_busy tstzrange[] := array[tstzrange(since, until)];
    v_quiet tstzrange[];
    v_weight double precision := 1;
begin
    if not exists (select from pgbaton._source_rows(source, id, since, until) offset max_rows) then
        return query select since, until, max_rows, v_weight;
        return;
    end if;
    while upper(v_busy[1]) - lower(v_busy[1]) > '1 millisecond' loop
        select
            array_agg(p.period order by p.period) filter (where p.rows > v_few),
            array_agg(p.period) filter (where p.rows between 1 and v_few)
        into v_busy, v_quiet
        from (
            select
                tstzrange(s.starts_at, s.ends_at) as period, (
                    select count(*)
                    from (select from pgbaton._source_rows(source, id, s.starts_at, s.ends_at) limit v_few + 1) as r
                ) as rows
            from unnest(v_busy) as b (period)
            cross join lateral pgbaton._time_slices(lower(b.period), upper(b.period), 4) as s
            offset 0
        ) as p;
        return query select lower(q.period), upper(q.period), v_few, v_weight from unnest(v_quiet) as q (period);
        if cardinality(v_busy) > v_followed then
            v_weight := v_weight * cardinality(v_busy) / v_followed;
            -- Evenly spread, from an arbitrary but repeatable start.
            v_busy := array(
                select v_busy[1 + (n.i * cardinality(v_busy) + s.start) / v_followed]
                from generate_series(0, v_followed - 1) as n (i)
                cross join (select abs(hashfloat8(v_weight + id) % cardinality(v_busy)) as start) as s
            );
        end if;
    end loop;
    -- What is left ended at one instant, as in a large batch.
    return query
    select
        lower(b.period), upper(b.period), v_few, v_weight / v_few * (
            select count(*)
            from (
                select from pgbaton._source_rows(source, id, lower(b.period), upper(b.period))
                limit greatest(1000, 10 * max_rows / cardinality(v_busy))
            ) as r
        )
    from unnest(v_busy) as b (period);
end;
$$;
