-- Deletes the deduplication ids that are older than their queue's retention and whose job is not live. Examines about
-- 10000 old ids a call. In a queue with no old ids it reads only the 200 with the lowest job ids.
-- names: each is a job id, a space and the queue's name.
create or replace function pgbaton._maintain_delete_old_dedup_ids(at timestamptz, names text[] default null)
returns jsonb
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
    if names is not null then
        delete from pgbaton.dedup as d
        where d.ctid = any (array(
            select o.ctid
            from unnest(names) as n (name)
            cross join lateral (
                select q.id, pgbaton._add_interval(at, -q.retention) as since from pgbaton.queue as q
                where q.name = substr(n.name, strpos(n.name, ' ') + 1)
                offset 0
            ) as q
            cross join lateral (
                select d.ctid from pgbaton.dedup as d
                where d.queue_id = q.id and d.job_id = split_part(n.name, ' ', 1)::bigint and d.created_at < q.since
                offset 0
            ) as o
        ));
        return jsonb '{}';
    end if;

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
                    order by o.queue_id, o.job_id  -- the runner resumes at the row where the last call stopped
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
            return jsonb_build_object('rows', v_names);
        end if;
    end loop;
    delete from pgbaton.watermark as w where w.kind = 'dedup ids';
    return jsonb_build_object('rows', v_names);
end;
$$;
