-- What the state of a parent means for a child with this on_failed setting.
-- open: the parent has neither finished nor failed.
-- replaced: the next claim moves the edge to the parent's replacement.
-- requeued: it moves the edge to the parent's copy. A successor does not follow a copy.
-- settled: the parent completed or was skipped, or the child runs regardless of the outcome.
-- cancel: the parent did not complete, and the child is to be cancelled.
-- blocked: the parent did not complete, and the child waits for an operator.
create or replace function pgbaton._parent_status(parent_id bigint, on_failed text)
returns text
language plpgsql volatile
as $$
declare
    v_span constant pgbaton.span := pgbaton._live_span(parent_id);
    v_end record;
begin
    if v_span.lo is not null and v_span.state <> 'failed' then
        return 'open';
    elsif v_span.lo is null then
        select h.state, h.resolution into v_end from pgbaton.job_history as h
        where pgbaton._covers(h.lo, h.hi, _parent_status.parent_id)
        limit 1;
        if v_end.state = 'completed' or v_end.resolution = 'skipped' then
            return 'settled';
        elsif v_end.resolution = 'replaced' then
            return 'replaced';
        elsif v_end.resolution = 'requeued' and on_failed <> 'supersede' then
            if pgbaton._heir_of(parent_id) <> parent_id then  -- earlier versions did not record the copy
                return 'requeued';
            end if;
        end if;
    end if;
    -- The parent failed, finished without completing, or was dropped with its queue.
    return case on_failed when 'wait' then 'blocked' when 'cancel' then 'cancel' else 'settled' end;
end;
$$;
