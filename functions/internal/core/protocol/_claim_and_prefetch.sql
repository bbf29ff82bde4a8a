-- _claim_batch with up to wanted further jobs that may wait in the worker; batch_size may be 0.
create or replace function pgbaton._claim_and_prefetch(
    worker_id text, filter pgbaton.worker_filter, batch_size integer, lease interval, wanted integer,
    out spans pgbaton.span[], out jobs bigint, out wait interval, out is_busy boolean, out is_blocked boolean
)
language plpgsql volatile
as $$
declare
    v_limit record;
    v_ahead integer := 0;
    v_fit integer;
    v_is_second_try boolean := false;
begin
    if filter.queue_names is distinct from '{}' and pgbaton._is_read_committed() then
        v_limit := pgbaton._prefetch_limit(filter, batch_size, wanted);
        v_ahead := v_limit.jobs;
    end if;
    while v_ahead > 0 loop
        begin
            v_fit := 0;
            select * into spans, jobs, wait, is_busy, is_blocked
            from pgbaton._claim_batch(worker_id, filter, batch_size + v_ahead, lease, 1);
            v_fit := pgbaton._prefetchable_jobs(spans, batch_size, v_limit.queue_ids);
            if v_fit is null then
                return;
            end if;
            raise exception using errcode = 'PB000', message = 'a job must not be claimed ahead';
        exception when sqlstate 'PB000' then  -- claim again, up to that job: skipping it would starve it
            v_ahead := case when v_is_second_try then 0 else v_fit end;
            v_is_second_try := true;
        end;
    end loop;
    if batch_size = 0 then
        spans := null;  -- variables keep their values when a claim is rolled back
        jobs := null;
        wait := '0';
    else
        select * into spans, jobs, wait, is_busy, is_blocked
        from pgbaton._claim_batch(worker_id, filter, batch_size, lease, 1);
    end if;
end;
$$;
