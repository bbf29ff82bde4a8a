-- Records that retention deletes the locked history rows at these addresses, except the jobs in kept_ids.
create or replace function pgbaton._mark_retention(addresses tid[], kept_ids bigint[])
returns void
language plpgsql volatile
as $$
declare
    v_next_xid constant bigint := pgbaton._next_xid();
    v_mark pgbaton.retention_mark;
begin
    for v_mark in
        select
            max(coalesce(h.first_xid::text::bigint, pgbaton._full_xid(h.xmin, v_next_xid)))::text::xid8, max(h.hi),
            max(h.finished_at), h.queue_id
        from pgbaton.job_history as h
        where h.ctid = any (addresses)
            and (kept_ids = '{}' or not kept_ids @> array(select generate_series(h.lo, h.hi)))
        group by h.queue_id
    loop
        continue when not exists (select from pgbaton.queue as q where q.id = v_mark.queue_id);
        delete from pgbaton.retention_mark as m
        where m.ctid = any (array(
            select o.ctid from pgbaton.retention_mark as o
            where o.queue_id = v_mark.queue_id and o.xid <= v_mark.xid and o.last_id <= v_mark.last_id
                and o.finished_at <= v_mark.finished_at
            for update skip locked
        ));
        insert into pgbaton.retention_mark select v_mark.* on conflict do nothing;
    end loop;
end;
$$;
