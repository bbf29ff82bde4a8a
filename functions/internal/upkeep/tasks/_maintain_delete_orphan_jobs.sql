-- Deletes the jobs from before yesterday that are not live, finished or staged: those that were live when their queue
-- was dropped, and staged rows whose chunk was lost in a crash. Each call scans jobs for 200 ms, from where the last
-- one stopped, and a new pass starts about a day after the previous one finished.
-- names: job ids. It passes those of each page to _bisect_rows itself.
create or replace function pgbaton._maintain_delete_orphan_jobs(at timestamptz, names text[] default null)
returns jsonb
language plpgsql volatile
as $$
declare
    v_deadline constant timestamptz := pgbaton._deadline('200 milliseconds');
    v_last_day constant date := pgbaton._day(at) - 2;
    v_cursor constant pgbaton.watermark := pgbaton._retention_cursor('orphans');
    v_after bigint := coalesce(v_cursor.value, 0);
    v_page record;
    v_lo bigint;
    v_hi bigint;
    v_orphans text[];
    v_result jsonb;
    v_failed jsonb := jsonb '{}';
begin
    if names is not null then
        perform pgbaton._delete_job_data(names::bigint[]);
        return jsonb '{}';
    end if;
    if v_cursor.value = 0 and v_cursor.recorded_at between at - interval '23 hours' and at then
        return jsonb '{}';
    end if;
    loop
        select
            array_agg(j.id order by j.id) filter (where j.day <= v_last_day) as ids, max(j.id) as last,
            count(*) as jobs
        into v_page
        from (select n.id, n.day from pgbaton.job as n where n.id > v_after order by n.id limit 2000) as j;
        v_result := null;
        if v_page.ids is not null then
            v_lo := v_page.ids[1];
            v_hi := v_page.ids[cardinality(v_page.ids)];
            -- A job moves atomically from chunk to span to history, so one snapshot sees it in one of them.
            v_orphans := array(
                select unnest(v_page.ids)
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
                order by 1
            )::text[];
            v_result := pgbaton._bisect_rows('delete_orphan_jobs', at, v_orphans, '{}');
        end if;
        v_failed := v_failed || coalesce(v_result -> 'failed', '{}');
        perform pgbaton._note_work_left(v_result ? 'next');
        v_after := coalesce((v_result ->> 'next')::bigint - 1, case when v_page.jobs = 2000 then v_page.last end, 0);
        exit when v_after = 0 or pgbaton._is_past(v_deadline);
    end loop;
    perform pgbaton._set_retention_cursor('orphans', 0, v_after, at);
    return jsonb_build_object('failed', v_failed);
end;
$$;
