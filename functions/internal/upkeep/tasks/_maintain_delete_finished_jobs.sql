-- Deletes finished jobs that are past their retention, for at most five seconds. Returns their number, and under
-- "failed" the history rows that could not be deleted. Locks only rows, and skips locked ones.
create or replace function pgbaton._maintain_delete_finished_jobs(at timestamptz)
returns jsonb
language plpgsql volatile
as $$
declare
    v_deadline constant timestamptz := pgbaton._deadline('5 seconds');
    v_skipped constant text[] := array(
        select jsonb_array_elements_text(pgbaton._try_task('list_failed_rows', at) -> 'names')
    );
    -- For each lane, the last row that earlier calls had to keep. Otherwise such rows could use up every call.
    v_kept jsonb := coalesce(pgbaton._repair_cursor('retention'), '{}');
    v_is_out_of_time boolean := false;
    v_done integer;
    v_lane record;
    v_batch record;
    v_after_at timestamptz;
    v_after_lo bigint;
    v_size integer;
    v_result jsonb;
    v_count bigint := 0;
    v_failed jsonb := jsonb '{}';
begin
    <<lanes>>
    for v_lane in select l.lane_id, l.before from pgbaton._expired_lanes(at) as l loop
        v_after_at := coalesce(pgbaton._from_micros((v_kept -> v_lane.lane_id::text ->> 0)::bigint), '-infinity');
        v_after_lo := coalesce((v_kept -> v_lane.lane_id::text ->> 1)::bigint, 0);
        -- Batches double in size, so none takes much longer than all earlier ones together.
        v_size := 16;
        loop
            select
                array_agg(h.lo::text order by h.finished_at, h.lo) as los,
                array_agg(h.finished_at order by h.finished_at, h.lo) as times
            into v_batch
            from (
                (
                    select n.lo, n.finished_at from pgbaton.job_history as n
                    where v_lane.lane_id > 0 and n.lane_id = v_lane.lane_id
                        and n.finished_at < v_lane.before and (n.finished_at, n.lo) > (v_after_at, v_after_lo)
                    order by n.lane_id, n.finished_at, n.lo
                    limit v_size
                )
                union all
                (
                    select n.lo, n.finished_at from pgbaton.job_history as n
                    where v_lane.lane_id < 0 and n.queue_id = -v_lane.lane_id
                        and pgbaton._is_tenant_lane(n.lane_id) is true
                        and n.finished_at < v_lane.before and (n.finished_at, n.lo) > (v_after_at, v_after_lo)
                    order by n.queue_id, n.finished_at, n.lo
                    limit v_size
                )
            ) as h;
            exit when v_batch.los is null;
            v_result := pgbaton._bisect_rows('delete_history_rows', at, v_batch.los, v_skipped);
            v_count := v_count + coalesce((v_result ->> 'jobs_expired')::bigint, 0);
            v_failed := v_failed || coalesce(v_result -> 'failed', '{}');
            v_done := coalesce(array_position(v_batch.los, v_result ->> 'next') - 1, cardinality(v_batch.los));
            v_after_at := v_batch.times[v_done];
            v_after_lo := v_batch.los[v_done]::bigint;
            if coalesce((v_result ->> 'jobs_expired')::bigint, 0) < v_done then
                v_kept := v_kept || jsonb_build_object(v_lane.lane_id, array[pgbaton._micros(v_after_at), v_after_lo]);
            end if;
            v_is_out_of_time := v_result ? 'next' or pgbaton._is_past(v_deadline);
            exit lanes when v_is_out_of_time or (select count(*) from jsonb_object_keys(v_failed)) >= 20;
            exit when cardinality(v_batch.los) < v_size or v_result -> 'failed' ? 'delete_history_rows';
            v_size := least(2 * v_size, 1024);
        end loop;
    end loop;
    perform pgbaton._save_repair_cursor('retention', case when v_is_out_of_time then nullif(v_kept, '{}') end);
    perform pgbaton._note_work_left(v_is_out_of_time);
    return jsonb_build_object('jobs_expired', v_count, 'failed', v_failed);
end;
$$;
