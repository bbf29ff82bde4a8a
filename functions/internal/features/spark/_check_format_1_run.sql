-- Raises PB013 if storage format 1 recorded a run with this id and different data. Such a run counts for all queues and
-- producers, so the new data would otherwise be skipped as already enqueued.
create or replace function pgbaton._check_format_1_run(run_id text, parts integer, fingerprint text)
returns void
language plpgsql volatile
as $$
begin
    if exists (
        select from pgbaton.enqueue_ledger as l where l.run_id = _check_format_1_run.run_id and l.queue_id = 0
    ) then
        perform pgbaton._refuse_run(r, _check_format_1_run.parts)
        from pgbaton.enqueue_run as r
        where r.run_id = _check_format_1_run.run_id and r.queue_ids = '{}'
            and not pgbaton._is_same_run(r, _check_format_1_run.parts, _check_format_1_run.fingerprint);
    end if;
end;
$$;
