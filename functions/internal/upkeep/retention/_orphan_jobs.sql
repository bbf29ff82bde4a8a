-- Those of the sorted ids that are not live, finished or staged: jobs that were live when their queue was dropped, and
-- staged rows whose chunk was lost in a crash.
create or replace function pgbaton._orphan_jobs(job_ids bigint[])
returns bigint[]
language plpgsql stable
as $$
declare
    v_lo constant bigint := job_ids[1];
    v_hi constant bigint := job_ids[cardinality(job_ids)];
begin
    -- A job moves atomically from chunk to span to history, so one snapshot sees it in one of them.
    return array(
        select unnest(job_ids)
        except
        select generate_series(k.lo, k.hi)
        from (
            select s.lo, s.hi from pgbaton.span as s where pgbaton._overlaps(s.lo, s.hi, v_lo, v_hi)
            union all
            select h.lo, h.hi from pgbaton.job_history as h where pgbaton._overlaps(h.lo, h.hi, v_lo, v_hi)
            union all
            select r.lo, r.hi from pgbaton.spark_chunk as c
            cross join lateral unnest(c.los, c.his) as r (lo, hi)
            where r.lo <= v_hi and r.hi >= v_lo
        ) as k
    );
end;
$$;
