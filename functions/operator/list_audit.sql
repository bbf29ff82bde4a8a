-- The audit log of who did what and why, newest first, up to max_rows (at most 1,000). Entries without a queue are
-- hidden from queue-restricted roles.
-- queue: only this queue; null for all that the caller may operate.
-- job_id: only this job; null for all.
-- before_id: the id of the last row of the previous page.
-- Raises PB001, PB009 or 22023.
create or replace function pgbaton.list_audit(
    queue text default null, job_id bigint default null, max_rows integer default 50, before_id bigint default null
)
returns setof pgbaton.audit_entry
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue_ids constant integer[] := pgbaton._queue_filter(queue, 'operate');
    v_before constant bigint := coalesce(before_id, 9223372036854775807);
    v_entries pgbaton.audit[];
begin
    perform pgbaton._check_max_rows('max_rows', max_rows, 1000);
    if job_id is not null then
        v_entries := array(
            select a from pgbaton.audit as a
            where a.job_id = list_audit.job_id and a.id < v_before
                and (v_queue_ids is null or exists (
                    select from pgbaton.queue as q where q.name = a.queue and q.id = any (v_queue_ids) offset 0
                ))
            order by a.job_id desc, a.id desc
            limit max_rows
        );
    elsif v_queue_ids is null then
        v_entries := array(select a from pgbaton.audit as a where a.id < v_before order by a.id desc limit max_rows);
    else
        -- Reads the latest entries of each queue from audit_queue_idx, then merges them.
        v_entries := array(
            select f.entry
            from pgbaton.queue as q
            cross join lateral (
                select a as entry, a.id from pgbaton.audit as a
                where a.queue = q.name and a.id < v_before
                order by a.queue desc, a.id desc
                limit max_rows
            ) as f
            where q.id = any (v_queue_ids)
            order by f.id desc
            limit max_rows
        );
    end if;
    return query
    select a.*, (select c.change from pgbaton.setting_change as c where c.at = a.at and c.audit_id = a.id)
    from unnest(v_entries) as a
    order by a.id desc;
end;
$$;
