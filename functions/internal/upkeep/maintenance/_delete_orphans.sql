-- Deletes the _orphan_jobs that were enqueued before yesterday. Each call scans jobs for 200 ms, from where the last
-- one stopped, and a new pass starts about a day after the previous one finished. Returns the failures under "failed".
create or replace function pgbaton._delete_orphans(at timestamptz)
returns jsonb
language plpgsql volatile
as $$
declare
    v_deadline constant timestamptz := pgbaton._deadline('200 milliseconds');
    v_last_day constant date := pgbaton._day(at) - 2;
    v_cursor constant pgbaton.watermark := pgbaton._retention_cursor('orphans');
    v_after bigint := coalesce(v_cursor.value, 0);
    v_page record;
    v_result jsonb;
    v_failed jsonb := jsonb '{}';
begin
    if v_cursor.value = 0 and v_cursor.recorded_at between at - interval '23 hours' and at then
        return jsonb '{}';
    end if;
    loop
        select
            array_agg(j.id order by j.id) filter (where j.day <= v_last_day) as ids, max(j.id) as last,
            count(*) as jobs
        into v_page
        from (select n.id, n.day from pgbaton.job as n where n.id > v_after order by n.id limit 2000) as j;
        v_result := case when v_page.ids is not null then pgbaton._run_rows(
            'orphan jobs', at, array(select unnest(pgbaton._orphan_jobs(v_page.ids)) order by 1)::text[], '{}'
        ) end;
        v_failed := v_failed || coalesce(v_result -> 'failed', '{}');
        perform pgbaton._note_work_left(v_result ? 'next');
        v_after := coalesce((v_result ->> 'next')::bigint - 1, case when v_page.jobs = 2000 then v_page.last end, 0);
        exit when v_after = 0 or pgbaton._is_past(v_deadline);
    end loop;
    perform pgbaton._set_retention_cursor('orphans', 0, v_after, at);
    return jsonb_build_object('failed', v_failed);
end;
$$;
