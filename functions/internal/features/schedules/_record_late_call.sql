-- Adds at to the _late_calls, and forgets those that no due schedule needs. Beyond 1000 the oldest two are joined, as
-- if maintenance had run all the time between them.
create or replace function pgbaton._record_late_call(at timestamptz)
returns void
language plpgsql volatile
as $$
declare
    v_at constant bigint := pgbaton._micros(at);
    v_oldest constant bigint := pgbaton._micros(least(at, (
        select min(s.next_run_at) from pgbaton.schedule as s where not s.is_paused and s.declared_at is null
    )));
    v_calls int8multirange := pgbaton._late_calls() * int8multirange(int8range(v_oldest, v_at))
        + int8multirange(int8range(v_at, v_at + 1));
    v_starts constant bigint[] := array(select lower(c.times) from unnest(v_calls) as c (times));
begin
    if cardinality(v_starts) > 1000 then
        v_calls := v_calls + int8multirange(int8range(v_starts[1], v_starts[2]));
    end if;
    perform pgbaton._save_repair_cursor('late calls', to_jsonb(v_calls::text));
end;
$$;
