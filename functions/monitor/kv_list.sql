-- The values stored under key paths that start with the prefix, ordered by path. For each path, returns the latest
-- value among the queues that the caller may monitor.
-- prefix: the first parts of the paths; an empty one lists all.
-- Raises 22004 or 2202E.
create or replace function pgbaton.kv_list(prefix text[])
returns setof pgbaton.kv_entry
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set jit = off
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('monitor');
begin
    if prefix is null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'prefix is null',
            hint = 'Pass the first parts of the paths, ''{}'' for all.';
    end if;
    perform pgbaton._check_flat('prefix', array_ndims(prefix));
    return query
    select distinct on (k.key) k.key, k.value, k.updated_at from pgbaton.kv as k
    -- This range holds all paths with the prefix, because null sorts after any other array element.
    where k.key >= prefix[:] and k.key < array_append(prefix[:], null)
        and (v_allowed is null or k.queue_id = any (v_allowed))
    order by k.key, k.updated_at desc, k.queue_id desc;
end;
$$;
