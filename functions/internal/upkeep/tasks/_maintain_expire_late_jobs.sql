-- Expires the jobs that are past their deadline. names: queue ids, including those of dropped queues.
-- max_rows: shared by the queues. A claim that has met late jobs passes fewer.
create or replace function pgbaton._maintain_expire_late_jobs(
    at timestamptz, names text[] default null, max_rows integer default 10000
)
returns jsonb
language plpgsql volatile
as $$
declare
    v_queue_id integer;
    v_jobs bigint := 0;
begin
    if names is null then
        return jsonb_build_object('rows', array(
            with recursive earliest (queue_id, check_at) as (
                select 0, null::timestamptz
                union all
                select n.queue_id, n.check_at from earliest as e
                cross join lateral (
                    select d.queue_id, d.check_at from pgbaton.job_deadline as d
                    where d.queue_id > e.queue_id
                    order by d.queue_id, d.check_at
                    limit 1
                ) as n
            )
            select e.queue_id::text from earliest as e where e.check_at <= at
        ));
    end if;
    foreach v_queue_id in array names::integer[] loop
        v_jobs := v_jobs + pgbaton._expire_waiting(
            v_queue_id, at, pgbaton._row_limit_in_time(greatest(16, max_rows / cardinality(names)))
        );
        -- Each expired job leaves a due reminder, or has just had one, so no queue is missed.
        perform pgbaton._merge_expiry_counts(v_queue_id, at);
    end loop;
    return jsonb_build_object('deadlines_missed', v_jobs);
end;
$$;
