-- The place of a job in the list by time of enqueue, as the start and the cut of a cursor of _find_by_time.
-- A deleted job has taken its time with it. Its place is then an earlier one, so that jobs are repeated and not lost.
create or replace function pgbaton._place_of_job(job_id bigint, direction integer)
returns bigint[]
language plpgsql stable
as $$
declare
    v_block_start constant bigint := (job_id - 1) / 32 * 32;
    v_key bigint[];
    v_lag bigint;
begin
    -- Within a block, ids rise with time; see _jobs_sorted_up_to.
    select max(pgbaton._sort_key(k.created_at, k.id, direction)) into v_key
    from pgbaton.job as k
    where k.id > v_block_start and k.id <= least(v_block_start, 9223372036854775775) + 32
        and direction * k.id <= direction * job_id;
    if v_key is null then
        -- A number that was never an id lies before or after all jobs.
        v_lag := case
            when job_id = 0 or job_id > pg_sequence_last_value('pgbaton.job_id_seq') then 0 else pgbaton._max_id_lag()
        end;
        return array[least(job_id, 9223372036854775807 - v_lag) - direction * v_lag, -9223372036854775807, 0];
    end if;
    -- The search must start before every job that has an earlier id but sorts later.
    return (
        select coalesce(direction * (min(direction * i.id) - 1), job_id) || v_key
        from unnest(
            pgbaton._jobs_sorted_up_to(array[- v_key[1], - v_key[2] - 1], job_id, - direction, true)
        ) as i (id)
    );
end;
$$;
