-- For a worker whose claims alternate between a ring and the lanes of another queue: whether it is the ring's turn.
-- The connection remembers the last answer. A new connection, or one that another worker used since, draws lots, so
-- that no pool can favour one side.
create or replace function pgbaton._ring_goes_next(worker_id text)
returns boolean
language plpgsql volatile
as $$
declare
    v_goes constant boolean := case current_setting('pgbaton.last_served', true)
        when 'lanes ' || worker_id then true
        when 'ring ' || worker_id then false
        else random() < 0.5
    end;
begin
    perform set_config('pgbaton.last_served', case when v_goes then 'ring ' else 'lanes ' end || worker_id, false);
    return v_goes;
end;
$$;
