-- Among the _max_id_lag ids beyond start, the jobs that sort no later than sort_key. It searches further if is_wide,
-- and among the jobs of earlier versions, which did not bound the lag of ids.
-- A job is in block (id - 1) / 32. One session allocates all ids of a block, so they rise with time, and one job tells
-- whether to skip the block. Sessions allocate 64 ids at once, but crash recovery can advance the sequence by 32.
create or replace function pgbaton._jobs_sorted_up_to(
    sort_key bigint[], start bigint, direction integer, is_wide boolean
)
returns bigint[]
language plpgsql stable
as $$
declare
    v_early_id constant bigint := coalesce(pg_sequence_last_value('pgbaton.early_job_id_seq'), 0);
    v_wide_lag constant bigint := 250000;
    v_lag constant bigint := greatest(pgbaton._max_id_lag(), case
        when is_wide then v_wide_lag
        when start > v_early_id then 0
        when direction = 1 then least(v_wide_lag, v_early_id - start)
        else v_wide_lag
    end);
    v_first bigint := case
        when direction = 1 then least(start, 9223372036854775806) + 1 else greatest(start, v_lag + 1) - v_lag
    end;
    v_last bigint := case
        when direction = 1 then least(start, 9223372036854775807 - v_lag) + v_lag else start - 1
    end;
begin
    v_first := (select k.id from pgbaton.job as k where k.id between v_first and v_last order by k.id limit 1);
    v_last := (select k.id from pgbaton.job as k where k.id between v_first and v_last order by k.id desc limit 1);
    return array(
        select j.id
        from (
            select g.block
            from generate_series((v_first - 1) / 32, (v_last - 1) / 32) as g (block)
            cross join lateral (
                (
                    select k.id, k.created_at from pgbaton.job as k
                    where direction = 1 and k.id > 32 * g.block and k.id <= least(32 * g.block, v_last - 32) + 32
                    order by k.id
                    limit 1
                )
                union all
                (
                    select k.id, k.created_at from pgbaton.job as k
                    where direction = -1 and k.id > 32 * g.block and k.id <= least(32 * g.block, v_last - 32) + 32
                    order by k.id desc
                    limit 1
                )
            ) as e
            where pgbaton._sort_key(e.created_at, e.id, direction) <= sort_key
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
