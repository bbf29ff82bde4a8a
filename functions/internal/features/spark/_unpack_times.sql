-- The timestamps of a packed column of microseconds since 1970. Raises what _unpack raises.
create or replace function pgbaton._unpack_times(packed bytea)
returns timestamptz[]
language plpgsql stable strict parallel safe
as $$
begin
    -- Parsed as an interval: multiplying one would round through double precision.
    return (
        select array_agg(timestamptz 'epoch' + (u.micros || ' microseconds')::interval order by u.ordinal)
        from unnest(pgbaton._unpack(packed)::bigint[]) with ordinality as u (micros, ordinal)
    );
end;
$$;
