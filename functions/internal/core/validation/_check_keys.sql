-- Applies _check_key to each key of a batch. jobs: the size of the batch, needed when singleton_keys is null because no
-- job has a key. row_nos: the numbers of the entries in messages; by default they count from 1.
create or replace function pgbaton._check_keys(
    queue pgbaton.queue, singleton_keys text[], jobs integer, row_nos bigint[] default null
)
returns void
language plpgsql stable
as $$
declare
    v_bad record;
begin
    if singleton_keys is null and queue.policy <> 'fifo' then
        return;
    end if;
    select k.key, k.ordinal into v_bad
    from (
        select
            unnest(coalesce(singleton_keys, array_fill(null::text, array[jobs]))) as key,
            generate_series(1, coalesce(cardinality(singleton_keys), jobs)) as ordinal
    ) as k
    where (k.key is null and queue.policy = 'fifo') or k.key = '' or octet_length(k.key) > 1024
    limit 1;
    if found then
        perform pgbaton._check_key(queue, v_bad.key, coalesce(row_nos[v_bad.ordinal], v_bad.ordinal));
    elsif queue.policy = 'standard' and array_remove(singleton_keys, null) <> '{}' then
        perform pgbaton._check_key(queue, (array_remove(singleton_keys, null))[1]);
    end if;
end;
$$;
