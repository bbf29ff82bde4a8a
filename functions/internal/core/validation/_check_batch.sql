-- Checks all payloads and keys of a batch, as _check_payload and _check_keys do. Also raises 22004 if payloads is null,
-- and 2202E for arrays of several dimensions or different lengths.
-- row_nos: the numbers of the entries in messages; by default they count from 1.
create or replace function pgbaton._check_batch(
    queue pgbaton.queue, payloads jsonb[], singleton_keys text[], row_nos bigint[] default null
)
returns void
language plpgsql stable
as $$
declare
    v_bad record;
begin
    if payloads is null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'payloads is null',
            hint = 'Pass an array of JSON values, ''{}'' for none.';
    end if;
    perform pgbaton._check_flat('payloads', array_ndims(payloads));
    perform pgbaton._check_flat('singleton_keys', array_ndims(singleton_keys));
    perform pgbaton._check_same_length(
        'payloads', cardinality(payloads), 'singleton_keys', cardinality(singleton_keys)
    );
    select u.payload, u.ordinal into v_bad
    from (select unnest(payloads) as payload, generate_series(1, cardinality(payloads)) as ordinal) as u
    where u.payload is null or not (
        pg_column_size(u.payload) < 4000 and octet_length(u.payload::text) < 4000
        or pgbaton._is_valid_payload(u.payload)
    )
    limit 1;
    if found then
        perform pgbaton._check_payload(
            v_bad.payload, row_no => coalesce(row_nos[v_bad.ordinal], v_bad.ordinal)
        );
    end if;
    perform pgbaton._check_keys(queue, singleton_keys, cardinality(payloads), row_nos);
end;
$$;
