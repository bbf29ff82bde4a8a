-- The rows of health(), each with its findings. Null findings mean that the check's own detail is all there is to say.
-- queue_ids: null for all queues.
create or replace function pgbaton._health_checks(at timestamptz, queue_ids integer[])
returns table (check_name text, status text, detail text, findings pgbaton.finding[])
language plpgsql stable
as $$
begin
    return query
    select c.check_name, case when c.is_bad then 'bad' when c.is_warn then 'warn' else 'ok' end, c.detail, c.findings
    from (
        select *, null::pgbaton.finding[] as findings from pgbaton._health_of_server(at)
        union all
        select q.*, case q.check_name when 'sequences' then pgbaton._find_subscription() end
        from pgbaton._health_of_queues(at, queue_ids) as q
        union all
        select * from pgbaton._examine_stuck_jobs(queue_ids)
        union all
        select * from pgbaton._examine_backlog(at, queue_ids)
        union all
        select * from pgbaton._examine_schedules(at, queue_ids)
        union all
        select * from pgbaton._examine_snoozes(at, queue_ids)
        union all
        select *, null from pgbaton._health_of_privileges()
    ) as c;
end;
$$;
