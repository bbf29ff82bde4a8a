-- Locks the deduplication ids that are older than their queue's retention and whose job is not live, and returns each
-- as "JOB_ID QUEUE". Examines about 10000 old ids a call. In a queue with no old ids it reads only the 200 with the
-- lowest job ids.
create or replace function pgbaton._old_dedup_ids(at timestamptz)
returns text[]
language plpgsql volatile
as $$
declare
    v_cursor constant pgbaton.watermark := pgbaton._retention_cursor('dedup ids');
    v_queue record;
    v_after bigint;
    v_page record;
    v_budget integer := pgbaton._row_limit_in_time(10000);
    v_names text[] := '{}';
begin
    for v_queue in
        select q.id, q.name, pgbaton._add_interval(at, -q.retention) as since from pgbaton.queue as q
        where q.id >= coalesce(v_cursor.lane_id, 0)
        order by q.id
    loop
        -- Job ids roughly follow age, so continue while at least half of a page is old.
        v_after := case when v_queue.id = v_cursor.lane_id then v_cursor.value else -1 end;
        loop
            select max(d.job_id) as last, count(*) filter (where d.created_at < v_queue.since) as old into v_page
            from (
                select n.job_id, n.created_at from pgbaton.dedup as n
                where n.queue_id = v_queue.id and n.job_id > v_after
                order by n.queue_id, n.job_id
                limit 200
            ) as d;
            if v_page.old > 0 then
                v_names := v_names || array(
                    select format('%s %s', o.job_id, v_queue.name) from pgbaton.dedup as o
                    where o.queue_id = v_queue.id and o.job_id > v_after and o.job_id <= v_page.last
                        and o.created_at < v_queue.since
                        and not exists (
                            select from pgbaton.span as s where pgbaton._covers(s.lo, s.hi, o.job_id) offset 0
                        )
                    order by o.queue_id, o.job_id  -- _run_task resumes at the row where the last call stopped
                    for update of o skip locked
                );
            end if;
            v_budget := v_budget - v_page.old;
            exit when v_page.old < 100 or v_budget <= 0;
            v_after := v_page.last;
        end loop;
        -- The next call resumes here, so that the ids of live jobs cannot use up every call.
        if v_budget <= 0 then
            perform pgbaton._set_retention_cursor('dedup ids', v_queue.id, v_page.last, at);
            perform pgbaton._note_work_left();
            return v_names;
        end if;
    end loop;
    delete from pgbaton.watermark as w where w.kind = 'dedup ids';
    return v_names;
end;
$$;
