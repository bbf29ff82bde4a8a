-- Splits a chunk wherever its keys cross one of the sorted bounds, and returns the pieces in order. Each piece's part
-- is its slice: the number of bounds at or below its keys.
create or replace function pgbaton._split_chunk(chunk pgbaton.spark_chunk, bounds bytea[])
returns setof pgbaton.spark_chunk
language plpgsql stable
as $$
declare
    v_entries constant integer := coalesce(cardinality(chunk.los), cardinality(chunk.payloads));
    v_keys constant bytea[] := array(
        select pgbaton._key_order(k.singleton_key)
        from (select generate_series(1, v_entries), unnest(chunk.singleton_keys) as singleton_key) as k
    );
    v_sorted constant bytea[] := array(select k.key from unnest(v_keys) as k (key) order by k.key);
    -- width_bucket walks an array of texts from its start, so each row gets only the bounds within the chunk.
    v_below constant integer := width_bucket(v_sorted[1], bounds);
    v_within constant bytea[] := bounds[v_below + 1:width_bucket(v_sorted[v_entries], bounds)];
    v_piece pgbaton.spark_chunk := chunk;
    v_segment record;
    v_ranges record;
begin
    v_piece.bad_rows := null;
    -- Makes each array start at 1, and fetches it only once.
    chunk.payloads := chunk.payloads[:];
    chunk.singleton_keys := chunk.singleton_keys[:];
    chunk.priorities := chunk.priorities[:];
    chunk.job_types := chunk.job_types[:];
    chunk.tags := chunk.tags[:];
    chunk.run_ats := chunk.run_ats[:];
    chunk.dedup_ids := chunk.dedup_ids[:];
    chunk.order_nos := chunk.order_nos[:];
    chunk.waits := chunk.waits[:];
    chunk.expires_ats := chunk.expires_ats[:];
    chunk.expires_ins := chunk.expires_ins[:];
    for v_segment in
        select e.slice, e.n as first, lead(e.n, 1, v_entries + 1) over (order by e.n) - 1 as last
        from (
            select s.n, s.slice, lag(s.slice) over (order by s.n) as previous
            from (
                select k.n::integer as n, v_below + width_bucket(k.key, v_within) as slice
                from unnest(v_keys) with ordinality as k (key, n)
            ) as s
        ) as e
        where e.slice is distinct from e.previous
        order by e.n
    loop
        v_piece.part := v_segment.slice;
        v_piece.singleton_keys := chunk.singleton_keys[v_segment.first:v_segment.last];
        v_piece.run_ats := chunk.run_ats[v_segment.first:v_segment.last];
        if chunk.los is null then
            v_piece.jobs := v_segment.last - v_segment.first + 1;
            v_piece.payloads := chunk.payloads[v_segment.first:v_segment.last];
            v_piece.priorities := chunk.priorities[v_segment.first:v_segment.last];
            v_piece.job_types := chunk.job_types[v_segment.first:v_segment.last];
            v_piece.tags := chunk.tags[v_segment.first:v_segment.last];
            v_piece.dedup_ids := chunk.dedup_ids[v_segment.first:v_segment.last];
            v_piece.order_nos := chunk.order_nos[v_segment.first:v_segment.last];
            v_piece.waits := chunk.waits[v_segment.first:v_segment.last];
            v_piece.expires_ats := chunk.expires_ats[v_segment.first:v_segment.last];
            v_piece.expires_ins := chunk.expires_ins[v_segment.first:v_segment.last];
        else
            v_piece.los := chunk.los[v_segment.first:v_segment.last];
            v_piece.his := chunk.his[v_segment.first:v_segment.last];
            v_ranges := pgbaton._id_ranges(array(
                select generate_series(s.lo, s.hi) from unnest(v_piece.los, v_piece.his) as s (lo, hi)
            ));
            v_piece.range_los := v_ranges.los;
            v_piece.range_his := v_ranges.his;
            select sum(s.hi - s.lo + 1) into v_piece.jobs from unnest(v_piece.los, v_piece.his) as s (lo, hi);
        end if;
        return next v_piece;
    end loop;
end;
$$;
