-- Compares two results of _values_hash. A key or a tenant counts only if both have one. Must stay inlinable.
create or replace function pgbaton._same_values(one bytea, other bytea)
returns boolean
language sql immutable parallel safe
as $$
    select (
        substr(one, 1, 32) = substr(other, 1, 32)
        and (substr(one, 33, 8) = substr(other, 33, 8) or int8send(0) in (substr(one, 33, 8), substr(other, 33, 8)))
        and (substr(one, 41, 8) = substr(other, 41, 8) or int8send(0) in (substr(one, 41, 8), substr(other, 41, 8)))
    ) is true
$$;
