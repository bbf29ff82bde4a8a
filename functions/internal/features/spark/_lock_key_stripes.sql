-- Prevents deadlocks between transactions that lock keys over many inserts into enqueue_inbox. Those partitioned by
-- stripe and sorted by key run concurrently. All others run alone. Does nothing in a standard queue, where keys are not
-- locked.
create or replace function pgbaton._lock_key_stripes(
    queue pgbaton.queue, singleton_keys text[], part integer, parts integer
)
returns void
language plpgsql volatile
as $$
declare
    -- State from the transaction's previous statement: queue id and highest key. The key is null once it runs alone.
    v_last constant text[] := coalesce(
        nullif(current_setting('pgbaton.inbox', true), '')::text[], array[queue.id::text, '']
    );
    v_range record;
    v_key bytea;
begin
    if queue.policy = 'standard' then
        return;
    end if;
    if part is not null and v_last[1] = queue.id::text then
        select min(s.stripe) as low, max(s.stripe) as high, array_agg(s.key order by s.key) as keys into v_range
        from (
            select pgbaton._key_stripe(d.key) as stripe, pgbaton._key_order(d.key) as key
            from (select distinct coalesce(k, '') as key from unnest(singleton_keys) as k) as d
            offset 0
        ) as s;
        if v_range.low::bigint * parts >> 8 = part and v_range.high::bigint * parts >> 8 = part then
            v_key := case when v_range.keys[1] >= v_last[2]::bytea then v_range.keys[cardinality(v_range.keys)] end;
        end if;
    end if;
    -- Two writers that gave up sharing later would deadlock, so the first statement must show that its keys are sorted.
    if v_key is not null and v_last[2] = ''
        and singleton_keys <> array(select k from unnest(singleton_keys) as k order by pgbaton._key_order(k))
    then
        v_key := null;
    end if;
    if v_key is null then
        perform pg_advisory_xact_lock(pgbaton._advisory_class('inbox keys'), queue.id);
    else
        perform pg_advisory_xact_lock_shared(pgbaton._advisory_class('inbox keys'), queue.id);
    end if;
    perform set_config('pgbaton.inbox', array[queue.id::text, v_key::text]::text, true);
end;
$$;
