-- Reserves the dedup ids of a batch that are unknown or were freed, and returns for each row whether it is new: it has
-- no id, or is the first with an id that this call reserved. The caller must assign or release every reservation.
-- lane_ids: needed only with on_duplicates.
-- run_payloads: for the rows of Spark runs, as in _frees_dedup_id.
-- Raises 22023, 40001, or PB006 for a duplicate whose on_duplicate is error.
create or replace function pgbaton._register_dedup_ids(
    queue pgbaton.queue, dedup_ids text[], on_duplicates text[], row_nos bigint[] default null,
    lane_ids integer[] default null, run_payloads jsonb[] default null
)
returns boolean[]
language plpgsql volatile
as $$
declare
    v_new_ids text[] := pgbaton._reserve_dedup_ids(queue.id, dedup_ids, on_duplicates, row_nos);
    v_is_new boolean[];
    v_refused bigint;
begin
    if cardinality(v_new_ids) < cardinality(array_remove(dedup_ids, null)) then
        select v_new_ids || pgbaton._reclaim_dedup_ids(queue.id, array_agg(f.dedup_id), array_agg(f.job_id))
        into v_new_ids
        from (
            select d.dedup_id, d.job_id from pgbaton._doubtful_dedup_ids(queue.id, dedup_ids, run_payloads) as d
            group by d.dedup_id, d.job_id
            having bool_and(d.is_free)
        ) as f;
    end if;

    select
        array_agg(r.is_new order by r.ordinal),
        min(r.ordinal) filter (where not r.is_new and r.on_duplicate = 'error')
    into v_is_new, v_refused
    from (
        select
            u.*, u.dedup_id is null or (
                u.dedup_id in (select n.dedup_id from unnest(v_new_ids) as n (dedup_id))
                and row_number() over (partition by u.dedup_id order by u.ordinal) = 1
            ) as is_new
        from unnest(dedup_ids, on_duplicates) with ordinality as u (dedup_id, on_duplicate, ordinal)
    ) as r;
    if v_refused is not null then
        perform pgbaton._refuse_other_work(queue, dedup_ids[v_refused], lane_ids[v_refused], v_refused);
        perform pgbaton._refuse_duplicate(queue, dedup_ids[v_refused]);
    end if;
    return v_is_new;
end;
$$;
