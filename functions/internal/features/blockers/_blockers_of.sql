-- The jobs that must finish before a job can run: its unsettled parents, the holder of its key, and the nearest job
-- ahead of it in its key that has dependencies of its own, within 10,000 spans. With the default estimate of its rows,
-- each recursion over it would begin by clearing a hash table of megabytes.
create or replace function pgbaton._blockers_of(job_id bigint)
returns table (blocker_id bigint, is_parent boolean)
language plpgsql volatile
rows 2
as $$
declare
    v_span constant pgbaton.span := pgbaton._live_span(job_id);
begin
    if pgbaton._waits_for_parents(v_span.run_at) then
        return query
        select case
            when v.verdict not in ('replaced', 'requeued') then e.parent_id
            when w.on_failed <> 'supersede' then pgbaton._heir_of(e.parent_id)
            else pgbaton._replacement_of(e.parent_id)
        end, true
        from pgbaton.job_wait as w
        cross join lateral (
            select n.parent_id, n.ordinal from pgbaton.job_edge as n
            where n.child_id = w.child_id and n.ordinal between w.no * 16 and w.ordinal
            offset 0
        ) as e
        cross join lateral (select pgbaton._parent_status(e.parent_id, w.on_failed) as verdict offset 0) as v
        where w.child_id = _blockers_of.job_id and w.level = 0 and v.verdict <> 'settled'
        order by e.ordinal;
    end if;
    if v_span.state = 'waiting' then
        return query
        select s.lo, false from pgbaton._key_holders(v_span.queue_id, v_span.singleton_key) as s;
        -- The nearest one is enough: its own blockers include the one before it.
        if pgbaton._waits_for_parents(v_span.run_at) and job_id > v_span.lo then
            return query select job_id - 1, false;
            return;
        end if;
        return query
        select a.hi, false
        from (
            select s.hi, s.run_at from only pgbaton.span as s
            where s.queue_id = v_span.queue_id and s.singleton_key = v_span.singleton_key and s.state = 'waiting'
                and s.key_position < v_span.key_position
            order by s.queue_id desc, s.singleton_key desc, s.key_position desc
            limit case when not pgbaton._has_dependencies_or_limits() then 0 else 10000 end
        ) as a
        where pgbaton._waits_for_parents(a.run_at)
        limit 1;
    end if;
end;
$$;
