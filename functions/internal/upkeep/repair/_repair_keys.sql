-- Repairs the keys that _keys_to_repair returned: a holder that blocks a retried job yields, and each key gets an
-- event. Returns their number.
create or replace function pgbaton._repair_keys(names text[])
returns integer
language plpgsql volatile
as $$
begin
    perform pgbaton._record_repair('keys without a holder', count(*))
    from unnest(names) as n (name)
    where not exists (
        select from pgbaton._key_holders(split_part(n.name, ' ', 1)::integer, substr(n.name, strpos(n.name, ' ') + 1))
        offset 0
    );
    perform pgbaton._yield_to_retried(split_part(n.name, ' ', 1)::integer, substr(n.name, strpos(n.name, ' ') + 1))
    from unnest(names) as n (name);
    perform pgbaton._add_key_events(
        array_agg(split_part(n.name, ' ', 1)::integer), array_agg(substr(n.name, strpos(n.name, ' ') + 1))
    )
    from unnest(names) as n (name);
    return cardinality(names);
end;
$$;
