-- Checks the next max_rows lanes of tenants, and deletes the watermarks of those with a job behind a proven one.
create or replace function pgbaton._repair_tenant_watermarks(max_rows integer)
returns void
language plpgsql volatile
as $$
declare
    v_proven constant xid8 := pgbaton._proven_xid();
    v_below constant integer := coalesce((select (p.cursors ->> 'lanes')::integer from pgbaton.heal_place as p), 0);
    v_page constant integer[] := array(
        select l.id from pgbaton.lane as l where l.id < v_below order by l.id desc limit max_rows
    );
    v_hiding constant integer[] := array(
        select l.id from unnest(v_page) as l (id)
        cross join lateral pgbaton._newest_proven_watermark('lane', l.id, v_proven) as w
        where exists (
            select from pgbaton.claimable_span as s
            where s.lane_id = l.id and s.position < least(w.value, (
                select min(r.position) from pgbaton.rewind as r where r.lane_id = l.id
            ))
            offset 0
        )
    );
begin
    if v_hiding <> '{}' then
        delete from pgbaton.watermark as w
        where w.ctid = any (array(
            select o.ctid from pgbaton.watermark as o where o.kind = 'lane' and o.lane_id = any (v_hiding)
            for update skip locked
        ));
        perform pgbaton._add_turns(v_hiding), pgbaton._wake_queues(null),
            pgbaton._record_repair('watermarks that hid jobs', cardinality(v_hiding));
    end if;
    perform pgbaton._save_repair_cursor('lanes', to_jsonb(v_page[max_rows]));
end;
$$;
