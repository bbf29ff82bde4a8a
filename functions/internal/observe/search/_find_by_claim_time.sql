-- A page of a key's finished and failed jobs, ordered by their last claim or, if never claimed, by when they finished.
-- Reads all jobs of the key, because a retried job or a replacement can run much later or earlier than its id suggests.
-- A job id as after continues from that job's place. If the job has left the list, that is where it last failed, as
-- for a dead letter that was retried; or else the start.
create or replace function pgbaton._find_by_claim_time(
    filter jsonb, queue_ids integer[], max_rows integer, after text, oldest_first boolean,
    out job_ids bigint[], out next_after text
)
language plpgsql stable
as $$
declare
    v_key constant text := filter ->> 'singleton_key';
    v_direction constant integer := case when oldest_first then 1 else -1 end;
    v_last_id constant bigint := coalesce((filter -> 'last_id')::bigint, 9223372036854775807);
    v_job_id constant bigint := pgbaton._cursor_job_id(after);
    v_after bigint[] := case when v_job_id is null then pgbaton._cursor_parts(after, array[4]) end;
    v_ids bigint[];
    v_cursors text[];
    v_found record;
begin
    if v_job_id is not null and (pgbaton._first_matches(array[v_job_id], filter, queue_ids, 1)).job_ids = '{}' then
        select
            array[
                v_direction * pgbaton._micros(coalesce(e.claimed_at, e.failed_at)),
                v_direction * pgbaton._micros(e.failed_at)
            ] || pgbaton._sort_key(j.created_at, j.id, v_direction)
        into v_after
        from (select f.claimed_at, f.failed_at from pgbaton.job_error as f where f.job_id = v_job_id offset 0) as e
        inner join pgbaton.job as j on j.id = v_job_id
        order by e.failed_at desc
        limit 1;
    end if;
    -- The jobs of a key batch share one claim time. They finish one by one or as one range of ids, so the time of
    -- finishing and then _sort_key break the tie.
    with ended as (
        select j.id, e.sort_key
        from (
            select k.id, k.created_at from pgbaton.job as k where k.singleton_key = v_key offset 0
        ) as j
        cross join lateral (
            select array[
                v_direction * pgbaton._micros(coalesce(r.claimed_at, r.ended_at)),
                v_direction * pgbaton._micros(r.ended_at)
            ] || pgbaton._sort_key(j.created_at, j.id, v_direction) as sort_key, r.queue_id
            from (
                select h.queue_id, h.claimed_at, h.finished_at as ended_at from pgbaton.job_history as h
                where pgbaton._covers(h.lo, h.hi, j.id)
                union all
                select s.queue_id, s.claimed_at, s.changed_at from only pgbaton.span as s
                where s.lo = j.id and (s.state = 'failed') is true
                limit 1
            ) as r
        ) as e
        where j.id <= v_last_id and (queue_ids is null or e.queue_id = any (queue_ids))
    )
    select array_agg(n.id order by n.sort_key), array_agg('t' || array_to_string(n.sort_key, '_') order by n.sort_key)
    into v_ids, v_cursors
    from (
        select e.id, e.sort_key from ended as e
        where e.sort_key > coalesce(v_after, (select a.sort_key from ended as a where a.id = v_job_id), '{}')
        order by e.sort_key
        limit greatest(max_rows, 4096) + 1
    ) as n;
    v_found := pgbaton._first_matches(v_ids[:greatest(max_rows, 4096)], filter, queue_ids, max_rows);
    job_ids := v_found.job_ids;
    next_after := case when v_found.examined < cardinality(v_ids) then v_cursors[v_found.examined] end;
end;
$$;
