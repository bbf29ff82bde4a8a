-- For map_rows: a hash of the values of each row, in the given order. Members that are null do not count, nor do the
-- order of members and the trailing zeros of numbers.
-- tenant_tags: the tag of each row's tenant.
-- map_paths: JSON paths of the objects that are maps, in which a null does count.
-- Raises 2202E.
create or replace function pgbaton.spark_hash_values(
    payloads jsonb[], singleton_keys text[] default null, tenant_tags text[] default null,
    map_paths jsonpath[] default '{}'
)
returns bytea[]
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
as $$
begin
    perform
        pgbaton._check_flat('payloads', array_ndims(payloads)),
        pgbaton._check_same_length('payloads', cardinality(payloads), 'singleton_keys', cardinality(singleton_keys)),
        pgbaton._check_same_length('payloads', cardinality(payloads), 'tenant_tags', cardinality(tenant_tags));
    return array(
        select pgbaton._values_hash(u.payload, u.singleton_key, u.tag, coalesce(map_paths, '{}'))
        from unnest(payloads, singleton_keys, tenant_tags) as u (payload, singleton_key, tag)
    );
end;
$$;
