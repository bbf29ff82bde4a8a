-- Among the _max_id_lag ids beyond start, the jobs that sort no later than sort_key. Blocks whose _block_sort_key is
-- later are skipped. Earlier versions did not bound the lag of ids, so it searches further among their jobs.
create or replace function pgbaton._jobs_up_to_sort_key(sort_key bigint[], start bigint, direction integer)
returns bigint[]
language plpgsql stable
as $$
declare
    v_early_id constant bigint := coalesce(pg_sequence_last_value('pgbaton.early_job_id_seq'), 0);
    v_early_lag constant bigint := 250000;
    v_lag constant bigint := greatest(pgbaton._max_id_lag(), case
        when start > v_early_id then 0
        when direction = 1 then least(v_early_lag, v_early_id - start)
        else v_early_lag
    end);
    v_first constant bigint := case
        when direction = 1 then least(start, 9223372036854775806) + 1 else greatest(start, v_lag + 1) - v_lag
    end;
    v_last constant bigint := case
        when direction = 1 then least(start, 9223372036854775807 - v_lag) + v_lag else start - 1
    end;
begin
    return array(
        select j.id
        from (
            select g.block from generate_series((v_first - 1) / 32, (v_last - 1) / 32) as g (block)
            where pgbaton._block_sort_key(g.block, direction) <= sort_key
            offset 0
        ) as b
        cross join lateral (
            select k.id from pgbaton.job as k
            where k.id >= greatest(32 * b.block + 1, v_first) and k.id <= least(32 * b.block, v_last - 32) + 32
                and pgbaton._sort_key(k.created_at, k.id, direction) <= sort_key
            offset 0
        ) as j
    );
end;
$$;
