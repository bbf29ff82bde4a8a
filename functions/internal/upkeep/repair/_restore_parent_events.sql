-- Adds the missing events of parents that have ended. Checks the parents of the next max_rows groups.
create or replace function pgbaton._restore_parent_events(max_rows integer)
returns void
language plpgsql volatile
as $$
declare
    v_after constant bigint := coalesce((select (p.cursors ->> 'parents')::bigint from pgbaton.heal_place as p), 0);
    v_page constant bigint[] := array(
        select w.parent_id from pgbaton.job_wait as w where w.parent_id > v_after order by w.parent_id limit max_rows
    );
begin
    if v_page <> '{}' then
        perform
            pgbaton._add_parent_events(array_agg(p.queue_id), array_agg(p.parent_id)),
            pgbaton._record_repair('lost events of parent jobs', count(*))
        from pgbaton._parents_without_event(
            array(select distinct unnest(v_page)), pgbaton._event_watermark(pgbaton._proven_xid())
        ) as p;
    end if;
    perform pgbaton._save_repair_cursor('parents', to_jsonb(v_page[max_rows]));
end;
$$;
