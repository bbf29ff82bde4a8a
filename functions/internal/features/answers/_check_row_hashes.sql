-- Raises 22004, 22023 or 2202E unless the array is flat and each entry has so many bytes.
create or replace function pgbaton._check_row_hashes(name text, hashes bytea[], bytes integer)
returns void
language plpgsql immutable parallel safe
as $$
begin
    perform pgbaton._check_flat(name, array_ndims(hashes));
    if hashes is null or exists (select from unnest(hashes) as h where length(h) is distinct from bytes) then
        raise exception using
            errcode = case when hashes is null then 'null_value_not_allowed' else 'invalid_parameter_value' end,
            message = format('%s is not an array of hashes of %s bytes', name, bytes),
            hint = 'Pass the SHA-256 of the text of each id, and the hashes that spark_hash_values returns.';
    end if;
end;
$$;
