-- Chooses one copy of each chunk that a write sent to spark_inbox, and returns their attempts and total number of rows.
-- If chunks may have been deleted, it returns no attempts and a null count.
-- allowed: the caller's queues, null for all.
-- Raises PB003 unless the rows of each part are numbered consecutively.
create or replace function pgbaton._choose_chunks(
    run_id text, write_id uuid, allowed integer[], out attempts uuid[], out jobs bigint
)
language plpgsql volatile
as $$
declare
    v_is_intact boolean;
    v_bad_part integer;
begin
    select
        coalesce(array_agg(n.attempt) filter (where n.part >= 0), '{}'), coalesce(sum(n.jobs), 0),
        -- Part -1 is the empty chunk that opens a write. A crash or an abort deletes it with the others, and
        -- maintenance deletes none of them until it is a day old.
        bool_or(n.part = -1 and n.staged_at >= pgbaton._now() - interval '1 day'),
        min(n.part) filter (where n.part >= 0 and n.chunk_no <> n.next_row)
    into attempts, jobs, v_is_intact, v_bad_part
    from (
        select d.*, lag(d.chunk_no + d.size, 1, 1) over (partition by d.part order by d.chunk_no) as next_row
        from (
            -- Copies that differ both remain, and so break the numbering.
            select distinct on (c.part, c.chunk_no, c.jobs, c.digest)
                c.attempt, c.part, c.chunk_no, c.jobs, c.staged_at,
                c.jobs + coalesce(cardinality(c.bad_rows), 0) as size
            from pgbaton.spark_chunk as c
            where c.run_id = _choose_chunks.run_id and c.write_id = _choose_chunks.write_id
                and (allowed is null or c.queue_id = any (allowed))
            order by c.part, c.chunk_no, c.jobs, c.digest, c.staged_at desc
        ) as d
    ) as n;
    if v_is_intact is not true then
        attempts := '{}';
        jobs := null;
    elsif v_bad_part is not null then
        raise exception using
            errcode = 'PB003',
            message = format('partition %s of run "%s" has missing or conflicting rows', v_bad_part, run_id),
            hint = 'A repeated task computed different rows. Nothing was enqueued: run it again, and checkpoint a '
                'DataFrame that is not deterministic.';
    end if;
end;
$$;
