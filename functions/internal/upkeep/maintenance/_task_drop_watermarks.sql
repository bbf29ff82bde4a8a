-- Deletes superseded watermarks. Of the lanes of tenants, each call takes the next page.
create or replace function pgbaton._task_drop_watermarks(at timestamptz)
returns void
language plpgsql volatile
as $$
declare
    v_below constant integer := coalesce(
        (select (p.cursors ->> 'watermarks')::integer from pgbaton.heal_place as p), 0
    );
    v_from constant integer := (  -- null on the last page
        select l.id from pgbaton.lane as l where l.id < v_below
        order by l.id desc
        limit 1 offset pgbaton._row_limit_in_time(5000)
    );
begin
    perform pgbaton._drop_superseded_watermarks(
        at, pg_snapshot_xmin(pg_current_snapshot()), coalesce(v_from, -2147483648), v_below
    );
    perform pgbaton._save_repair_cursor('watermarks', to_jsonb(v_from));
end;
$$;
