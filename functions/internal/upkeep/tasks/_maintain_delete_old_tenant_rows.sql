-- Deletes a bounded number of the pauses that have ended, of the starts that no rate counts any more, and of the audit
-- entries of handlers' pauses. A queue keeps its newest 1,000 such entries for seven days.
create or replace function pgbaton._maintain_delete_old_tenant_rows(at timestamptz)
returns jsonb
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(500000);
    v_count bigint;
begin
    delete from pgbaton.timed_pause as p
    where p.ctid = any (array(
        select o.ctid from pgbaton.timed_pause as o where o.ends_at <= at and o.paused_at < o.ends_at
            -- The next snooze continues the newest pause.
            and (o.snoozed_since is null or o.ends_at <= at - pgbaton._snooze_gap() or exists (
                select from pgbaton.timed_pause as n
                where n.queue_id = o.queue_id and n.tenant = o.tenant and n.ends_at > o.ends_at
                offset 0
            ))
        order by o.ends_at
        limit v_max_rows
        for update skip locked
    ));
    get diagnostics v_count = row_count;
    perform pgbaton._note_work_left(v_count = v_max_rows);
    delete from pgbaton.tenant_start as s
    where s.ctid = any (array(
        select o.ctid from pgbaton.tenant_start as o where o.expires_at <= at
        order by o.expires_at
        limit v_max_rows
        for update skip locked
    ));
    get diagnostics v_count = row_count;
    perform pgbaton._note_work_left(v_count = v_max_rows);
    if not pgbaton._has_timed_pauses_or_tenant_limits() then
        return jsonb '{}';
    end if;
    delete from pgbaton.audit as a
    where a.id = any (array(
        -- Skips through the index of the entries, because those of dropped queues must expire too.
        with recursive names (name) as (
            select ''
            union all
            select n.queue from names as p
            cross join lateral (
                select o.queue from pgbaton.audit as o
                where o.queue > p.name
                    and (o.job_id is not null and o.action in ('pause_tenant', 'pause_queue')) is true
                order by o.queue, o.id
                limit 1
            ) as n
        )
        select e.id from names as q
        cross join lateral (
            select o.id, o.at, row_number() over (order by o.id desc) as place from pgbaton.audit as o
            where o.queue = q.name and (o.job_id is not null and o.action in ('pause_tenant', 'pause_queue')) is true
        ) as e
        where e.place > 1000 or e.at < _maintain_delete_old_tenant_rows.at - interval '7 days'
        limit v_max_rows
    ));
    get diagnostics v_count = row_count;
    perform pgbaton._note_work_left(v_count = v_max_rows);
    return jsonb '{}';
end;
$$;
