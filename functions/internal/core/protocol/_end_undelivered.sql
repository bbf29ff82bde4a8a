-- Ends the jobs of these newly leased spans that _jobs_of_claim has left out. Returns whether any had expired; the
-- worker should then claim again. More late jobs are probably behind those, so it also ends a page of them.
create or replace function pgbaton._end_undelivered(spans pgbaton.span[])
returns boolean
language plpgsql volatile
as $$
declare
    v_queue_ids constant integer[] := pgbaton._expire_claimed(spans);
begin
    perform pgbaton._fail_undeliverable(spans);
    if v_queue_ids is not null and pgbaton._is_read_committed() then
        perform pgbaton._try_task('expire_late_jobs', pgbaton._now(), v_queue_ids::text[], max_rows => 1000);
    end if;
    return v_queue_ids is not null;
end;
$$;
