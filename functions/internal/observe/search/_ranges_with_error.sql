-- The jobs in these ranges whose last error matches the error and cause of a filter, with one range for each. Reads
-- job_report rather than job, because few successful jobs have a report.
create or replace function pgbaton._ranges_with_error(ranges pgbaton.job_range[], filter jsonb, oldest_first boolean)
returns pgbaton.job_range[]
language plpgsql stable
as $$
declare
    v_part constant text := lower(filter ->> 'error');
    v_cause constant text := filter ->> 'cause';
begin
    return array(
        select
            row(
                n.id, n.id, r.day, r.queue_id, r.lane_id, r.state, r.is_live, r.worker_id, r.ended_at
            )::pgbaton.job_range
        from unnest(ranges) with ordinality as r
        -- offset 0 forces an index lookup for each row, whatever the table statistics say.
        cross join lateral (
            select o.job_id as id from pgbaton.job_report as o
            where o.job_id between r.lo and r.hi
                and (v_part is null or position(v_part in lower(o.last_error)) > 0)
                and (v_cause is null or o.last_error is not null and pgbaton._error_cause(o.last_error) = v_cause)
            offset 0
        ) as n
        order by r.ordinality, case when oldest_first then n.id else - n.id end
    );
end;
$$;
