-- Raises PB002 (40001 above READ COMMITTED) unless all these jobs exist, live or finished, in queues to which the
-- caller may enqueue. Keeps them from being erased until the transaction ends. waits and row_nos only serve to name the
-- offending row in the message.
create or replace function pgbaton._require_parents(
    parent_ids bigint[], waits jsonb[] default null, row_nos bigint[] default null
)
returns void
language plpgsql volatile
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('enqueue');
    v_missing bigint;
    v_row_no bigint;
begin
    -- A live parent could finish and be erased before the edge is visible, so lock its row of job. Claims and
    -- completions do not write that row, so they are not blocked.
    perform from unnest(parent_ids) as i (id)
    cross join lateral (
        select i.id from pgbaton.span as s
        where pgbaton._covers(s.lo, s.hi, i.id) and (v_allowed is null or s.queue_id = any (v_allowed))
        offset 0
    ) as l
    -- By l.id rather than i.id, so that no plan locks a job before the span has passed the check above.
    cross join lateral (select from pgbaton.job as j where j.id = l.id offset 0 for key share) as k;
    select i.id into v_missing
    from unnest(parent_ids) as i (id)
    -- The case fixes the order of the checks: most parents are live.
    where not case
        when exists (
            select from pgbaton.span as s
            where pgbaton._covers(s.lo, s.hi, i.id)
                and (v_allowed is null or s.queue_id = any (v_allowed))
            offset 0
        ) then true
        else exists (
            select from pgbaton.job_history as h
            inner join pgbaton.queue as q on q.id = h.queue_id  -- excludes dropped queues
            where pgbaton._covers(h.lo, h.hi, i.id)
                and (v_allowed is null or h.queue_id = any (v_allowed))
                and case when coalesce(h.resolution, '') not in ('replaced', 'requeued') then true else exists (
                    select from pgbaton.job as j
                    where j.id = (select pgbaton._heir_of(i.id))  -- which inherits the edge
                    for key share
                ) end
            offset 0
            for key share of h  -- keeps retention away until the edge is visible
        )
    end
    limit 1;
    if not found then
        return;
    elsif not pgbaton._is_read_committed() then
        raise exception using
            errcode = 'serialization_failure',
            message = format('job %s, named by after, is not visible in this snapshot', v_missing),
            hint = 'Run the transaction again.';
    end if;
    select min(coalesce(row_nos[w.ordinal], w.ordinal)) into v_row_no
    from unnest(waits) with ordinality as w (wait, ordinal) where w.wait -> 'after' @> to_jsonb(v_missing);
    raise exception using
        errcode = 'PB002',
        message = format('job %s, named by after, does not exist%s', v_missing, ' (row ' || v_row_no || ')'),
        hint = 'It was never committed, is past retention, or is in a queue that you cannot access, so its outcome is '
            'unknown.';
end;
$$;
