-- Compresses ascending job ids, as one session allocated them, into ranges: los has the first id of each, and his the
-- last. Both are null if there are no ids.
create or replace function pgbaton._id_ranges(job_ids bigint[], out los bigint[], out his bigint[])
language plpgsql immutable parallel safe
as $$
declare
    v_jobs constant integer := cardinality(job_ids);
    v_first integer := 1;
    v_last integer;
begin
    if job_ids[v_jobs] - job_ids[1] = v_jobs - 1 then
        los := job_ids[1:1];
        his := job_ids[v_jobs:v_jobs];
        return;
    end if;
    -- A session caches 64 ids at a time, so gaps normally occur only at multiples of 64.
    while v_first <= v_jobs loop
        v_last := least(v_first + 63 - (job_ids[v_first] - 1) % 64, v_jobs);
        exit when job_ids[v_last] - job_ids[v_first] <> v_last - v_first;
        los := los || job_ids[v_first];
        his := his || job_ids[v_last];
        v_first := v_last + 1;
    end loop;
    if v_first <= v_jobs then  -- a gap elsewhere, for example after a crash
        select array_agg(r.lo order by r.lo), array_agg(r.hi order by r.lo) into los, his
        from (
            select min(i.id) as lo, max(i.id) as hi from unnest(job_ids) with ordinality as i (id, ordinal)
            group by i.id - i.ordinal
        ) as r;
    end if;
end;
$$;
