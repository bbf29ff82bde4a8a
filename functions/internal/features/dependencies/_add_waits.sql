-- Checks and records the parents of the rows of a bulk write. child_ids: the job of each row, or null if it was not
-- enqueued. waits: the _make_wait of each row, or null for none. Raises PB002 or 40001.
create or replace function pgbaton._add_waits(
    queue_id integer, child_ids bigint[], waits jsonb[], row_nos bigint[] default null
)
returns void
language plpgsql volatile
as $$
begin
    if waits is null then
        return;
    end if;
    perform pgbaton._require_row_parents(waits, row_nos, child_ids);
    perform pgbaton._insert_waits(queue_id, child_ids, waits);
end;
$$;
