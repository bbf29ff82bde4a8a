-- Whether another open transaction has called _note_silent_producer for one of these queues, in the second of this time
-- or the one before.
create or replace function pgbaton._has_silent_producers(queue_ids integer[], at timestamptz, is_waiting boolean)
returns boolean
language plpgsql volatile
as $$
declare
    v_queue_id integer;
    v_at timestamptz;
    v_id integer;
begin
    foreach v_at in array array[at, at - interval '1 second'] loop
        foreach v_queue_id in array queue_ids loop
            v_id := pgbaton._silent_producer_id(v_queue_id, v_at, is_waiting);
            if (case
                when pg_try_advisory_lock(pgbaton._advisory_class('silent producer'), v_id)
                    then not pg_advisory_unlock(pgbaton._advisory_class('silent producer'), v_id)
                else true
            end) then
                return true;
            end if;
        end loop;
    end loop;
    return false;
end;
$$;
