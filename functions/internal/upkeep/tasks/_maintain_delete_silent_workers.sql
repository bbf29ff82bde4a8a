-- Deletes workers that have been silent for a day. They accumulate, since a worker may have a new id at each start.
-- names: worker ids.
create or replace function pgbaton._maintain_delete_silent_workers(at timestamptz, names text[] default null)
returns jsonb
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(10000);
begin
    if names is null then
        return jsonb_build_object('rows', pgbaton._found_rows(v_max_rows, array(
            select w.worker_id from pgbaton.worker as w
            where w.heartbeat_at < at - interval '1 day'
            limit v_max_rows
            for update skip locked
        )));
    end if;
    delete from pgbaton.worker as w where w.worker_id = any (names) and w.heartbeat_at < at - interval '1 day';
    return jsonb '{}';
end;
$$;
