-- Whether a lease may include jobs that are reserved behind the holders of their keys. Once false, it stays false.
create or replace function pgbaton._has_key_batches(lease_token bigint)
returns boolean
language plpgsql volatile
as $$
begin
    return exists (
        select from (
            select n.held_key, n.key_position from only pgbaton.span as n
            where n.lease_token = _has_key_batches.lease_token
            offset 0
        ) as s
        where s.held_key is null and s.key_position is not null
    );
end;
$$;
