-- Locks all live spans of a queue whose producers are locked out. Raises 55P03 instead of waiting; see _quiesce_queue.
create or replace function pgbaton._lock_queue_spans(queue_id integer)
returns void
language plpgsql volatile
as $$
declare
    v_locked record;
    v_present record;
begin
    -- A span that changed during the scan may now be in a row that is not locked. Repeat until none is missing.
    loop
        select count(*) as spans, sum(l.lo) as los, sum(l.hi) as his into v_locked
        from (
            select s.lo, s.hi from pgbaton.span as s where s.queue_id = _lock_queue_spans.queue_id for update nowait
        ) as l;
        select count(*) as spans, sum(s.lo) as los, sum(s.hi) as his into v_present
        from pgbaton.span as s
        where s.queue_id = _lock_queue_spans.queue_id;
        exit when v_locked is not distinct from v_present;
    end loop;
end;
$$;
