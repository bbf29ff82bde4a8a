-- Records on a dead letter that its successor goes ahead without it; does nothing if either has finished. Returns
-- false, without waiting, if the job is locked or has just been retried.
create or replace function pgbaton._mark_superseded(job_id bigint, successor_id bigint)
returns boolean
language plpgsql volatile
as $$
declare
    v_day date;
begin
    if (pgbaton._live_span(job_id)).lo is null or (pgbaton._live_span(successor_id)).lo is null then
        return true;
    end if;
    -- The lock excludes retry_job; the new row version makes one with an older snapshot raise 40001.
    update only pgbaton.span as s set changed_at = s.changed_at
    where s.lo = (
        select f.lo from only pgbaton.span as f
        where f.lo = _mark_superseded.job_id and (f.state = 'failed') is true
        for update skip locked
    )
    returning s.day into v_day;
    if not found then
        return false;
    end if;
    insert into pgbaton.job_report (job_id, day, superseded_by)
    values (_mark_superseded.job_id, v_day, successor_id)
    on conflict on constraint job_report_pkey do update set superseded_by = excluded.superseded_by;
    return true;
end;
$$;
