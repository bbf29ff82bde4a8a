-- Validates the dedup ids of a batch, reserves the unknown ones as rows with job_id 0, and returns those. The caller
-- must assign or release every reservation. Waits for open transactions that insert the same ids. Raises 22023.
create or replace function pgbaton._reserve_dedup_ids(
    queue_id integer, dedup_ids text[], on_duplicates text[], row_nos bigint[] default null
)
returns text[]
language plpgsql volatile
as $$
declare
    v_reserved text[];
begin
    perform pgbaton._check_dedup_id(
        d.dedup_id, coalesce(d.on_duplicate, 'skip'), coalesce(row_nos[d.ordinal], d.ordinal)
    )
    from unnest(dedup_ids, on_duplicates) with ordinality as d (dedup_id, on_duplicate, ordinal);
    -- Sorted, so that two producers with the same ids cannot deadlock.
    with added as (
        insert into pgbaton.dedup as o (queue_id, dedup_id, job_id, created_at)
        select _reserve_dedup_ids.queue_id, d.dedup_id, 0, pgbaton._now()
        from (select distinct u.dedup_id from unnest(dedup_ids) as u (dedup_id) where u.dedup_id is not null) as d
        order by d.dedup_id
        on conflict on constraint dedup_pkey do nothing
        returning o.dedup_id
    )
    select coalesce(array_agg(a.dedup_id), '{}') into v_reserved from added as a;
    return v_reserved;
end;
$$;
