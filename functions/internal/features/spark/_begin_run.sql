-- Records the number of parts and the fingerprint of one of the caller's runs. They can change until a part has been
-- enqueued; a change waits for open transactions that enqueue one. After that, different values raise PB013.
create or replace function pgbaton._begin_run(run_id text, parts integer, fingerprint text)
returns void
language plpgsql volatile
as $$
declare
    v_queue_ids constant integer[] := coalesce(pgbaton._allowed_queues('enqueue'), '{}');
    v_run pgbaton.enqueue_run;
begin
    perform pgbaton._check_format_1_run(run_id, parts, fingerprint);
    insert into pgbaton.enqueue_run (run_id, queue_ids, begun_at, parts, fingerprint)
    values (run_id, v_queue_ids, pgbaton._now(), parts, fingerprint)
    on conflict on constraint enqueue_run_pkey do nothing;
    if found then
        return;
    end if;
    select r.* into strict v_run
    from pgbaton.enqueue_run as r where r.run_id = _begin_run.run_id and r.queue_ids = v_queue_ids;
    if pgbaton._is_same_run(v_run, parts, fingerprint) then
        return;
    end if;

    -- The run has changed, which is allowed if none of it was enqueued. Transactions that are enqueueing a part hold a
    -- share lock on this row.
    select r.* into strict v_run
    from pgbaton.enqueue_run as r where r.run_id = _begin_run.run_id and r.queue_ids = v_queue_ids
    for update;
    if pgbaton._is_same_run(v_run, parts, fingerprint) then
        return;
    elsif exists (
        select from pgbaton.enqueue_ledger as l
        where l.run_id = _begin_run.run_id and l.queue_ids = v_queue_ids
    ) then
        perform pgbaton._refuse_run(v_run, parts);
    end if;
    update pgbaton.enqueue_run as r
    set parts = _begin_run.parts, fingerprint = _begin_run.fingerprint
    where r.run_id = _begin_run.run_id and r.queue_ids = v_queue_ids;
end;
$$;
