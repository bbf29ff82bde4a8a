-- The values of a packed column of spark_inbox. Raises what _split_packed raises.
create or replace function pgbaton._unpack(packed bytea)
returns text[]
language plpgsql stable strict parallel safe
as $$
begin
    if position(E'\x01e'::bytea in packed) = 0 then
        return pgbaton._split_packed(packed);
    end if;
    return array(select replace(v.value, E'\x01e', E'\x01') from unnest(pgbaton._split_packed(packed)) as v (value));
end;
$$;
