-- Passes on the batons of all failed jobs of a queue. The caller has updated the queue's row to on_exhausted =
-- continue. _fail locks that row, so no concurrent failure still applies the old setting.
create or replace function pgbaton._unblock_queue_keys(queue_id integer)
returns void
language plpgsql volatile
as $$
begin
    perform pgbaton._release_failed_keys(array(
        select h.lo from pgbaton._failed_holders(queue_id) as h (lo) order by h.lo
    ));
    if not pgbaton._is_read_committed() then
        -- Jobs that failed after the snapshot are not visible here. An event without a key leaves them to a claim.
        perform pgbaton._add_key_events(array[queue_id], array[null::text]);
    end if;
end;
$$;
