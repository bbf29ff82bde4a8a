-- The successor after which a dead letter would run if it were retried (is_in_place) or requeued, or null. A dead
-- letter that still blocks the FIFO key of its successor may be retried.
create or replace function pgbaton._superseded_by(span pgbaton.span, is_in_place boolean)
returns bigint
language plpgsql volatile
as $$
declare
    v_successor_id bigint;
begin
    if not pgbaton._has_dependencies_or_limits() then
        return null;
    end if;
    select r.superseded_by into v_successor_id from pgbaton.job_report as r where r.job_id = span.lo;
    if v_successor_id is null and not is_in_place then
        -- A successor that still waits would wait for a retry, but not for a copy.
        select e.child_id into v_successor_id from pgbaton.job_edge as e
        cross join lateral (select n.on_failed from pgbaton.job_wait as n where n.child_id = e.child_id limit 1) as w
        where e.parent_id = span.lo and w.on_failed = 'supersede' and (pgbaton._live_span(e.child_id)).lo is not null
        limit 1;
    elsif v_successor_id is not null and is_in_place
        and span.held_key = (pgbaton._live_span(pgbaton._replacement_of(v_successor_id))).singleton_key
    then
        return null;
    end if;
    return v_successor_id;
end;
$$;
