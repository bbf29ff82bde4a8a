-- Claims a part of a run for this transaction, in one queue. Returns false if another transaction has enqueued it, and
-- waits for one that is doing so. Raises PB013 (the run has a different number of parts), 22004 or 22023.
create or replace function pgbaton._claim_run_part(queue_id integer, run_id text, part integer, parts integer)
returns boolean
language plpgsql volatile
as $$
declare
    v_queue_ids integer[];
    v_run pgbaton.enqueue_run;
begin
    if exists (
        select from pgbaton.enqueue_ledger as l
        where l.run_id = _claim_run_part.run_id and l.queue_id = _claim_run_part.queue_id
            and l.part = _claim_run_part.part and l.xid = pg_current_xact_id()
    ) then
        return true;
    end if;
    perform pgbaton._check_run_id(run_id);
    if part is null or parts is null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'part or parts is null',
            hint = 'With run_id, pass the number of partitions as parts, and the row''s partition (0 to parts - 1) as '
                'part.';
    elsif part not between 0 and parts - 1 then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('part is %s and parts is %s', part, parts),
            hint = 'The parts of a run are numbered from 0 to parts - 1.';
    end if;

    perform pgbaton._check_format_1_run(run_id, parts, null);
    v_queue_ids := coalesce(pgbaton._allowed_queues('enqueue'), '{}');
    select r.* into v_run
    from pgbaton.enqueue_run as r where r.run_id = _claim_run_part.run_id and r.queue_ids = v_queue_ids
    for share;
    if not found then
        -- Waits for a concurrent insert of the run, whose values then apply.
        insert into pgbaton.enqueue_run (run_id, queue_ids, begun_at, parts)
        values (run_id, v_queue_ids, pgbaton._now(), parts)
        on conflict on constraint enqueue_run_pkey do nothing;
        select r.* into strict v_run
        from pgbaton.enqueue_run as r where r.run_id = _claim_run_part.run_id and r.queue_ids = v_queue_ids
        for share;
    end if;
    if v_run.parts <> parts then
        perform pgbaton._refuse_run(v_run, parts);
    end if;
    -- Waits for any other open attempt at this part, including one that Spark has given up on.
    insert into pgbaton.enqueue_ledger (run_id, queue_id, part, xid, noted_at, queue_ids)
    select run_id, queue_id, part, pg_current_xact_id(), pgbaton._now(), v_queue_ids
    where not exists (
        select from pgbaton.enqueue_ledger as l
        where l.run_id = _claim_run_part.run_id and l.queue_id = 0 and l.part = _claim_run_part.part
    )
    on conflict on constraint enqueue_ledger_pkey do nothing;
    return found;
end;
$$;
