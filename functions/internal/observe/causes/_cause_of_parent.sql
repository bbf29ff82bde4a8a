-- The cause that names a parent that a job waits for, preferably one that blocks it. Null if it waits for no parent.
create or replace function pgbaton._cause_of_parent(job_id bigint)
returns pgbaton.wait_cause
language plpgsql volatile
as $$
declare
    v_wait pgbaton.job_wait;
    v_parent record;
    v_queue text;
    v_state pgbaton.job_state;
    v_is_live boolean;
    v_which text := 'which is in a queue that you cannot access';
    v_needs_operator boolean := true;
begin
    select w.* into v_wait from pgbaton.job_wait as w where w.child_id = job_id limit 1;
    if not found then
        return null;
    end if;
    v_queue := (select q.name from pgbaton.queue as q where q.id = v_wait.queue_id);
    with parents as materialized (
        select b.blocker_id as id, b.ordinal
        from pgbaton._blockers_of(job_id) with ordinality as b (blocker_id, is_parent, ordinal)
        where b.is_parent
    ), granted as (
        select unnest(pgbaton._granted_ids(array(select p.id from parents as p), a.action)) as id, a.action
        from unnest('{operate,monitor}'::text[]) as a (action)
    )
    select p.id, v.status, count(*) over () as open_count into v_parent
    from parents as p
    cross join lateral (
        select case when p.id in (select g.id from granted as g) then
            pgbaton._parent_status(p.id, v_wait.on_failed)
        end as status
        offset 0
    ) as v
    order by v.status is not distinct from 'blocked' desc, p.ordinal
    limit 1;
    if not found or v_parent.status = 'settled' and v_parent.open_count = 1 then
        return pgbaton._wait_cause(
            'dependency', job_id, v_queue, format('Job %s waited for jobs that have finished', job_id),
            'One of the next claims releases it.'
        );
    end if;
    if v_parent.status is not null then
        v_state := pgbaton._state_of(v_parent.id);
        v_is_live := (pgbaton._live_span(v_parent.id)).lo is not null;
        v_which := concat(
            'which ', case when v_wait.on_failed = 'supersede' then 'it supersedes and which ' end,
            case
                when v_state is null then 'no longer exists and will not complete'
                when v_is_live or v_parent.status = 'settled' then 'is ' || pgbaton._state_name(v_state)
                when exists (
                    select from pgbaton.job_history as h
                    where pgbaton._covers(h.lo, h.hi, v_parent.id) and h.resolution = 'expired' and h.state <> 'failed'
                ) then 'expired and will not complete'
                else format('finished as %s and will not complete', pgbaton._state_name(v_state))
            end,
            case when v_parent.open_count > 1 then format(', and for %s more', v_parent.open_count - 1) end
        );
        -- A dead letter can be repaired, and its own cause says how.
        v_needs_operator := v_parent.status = 'blocked' and not v_is_live
            and pgbaton._granted_ids(array[v_parent.id], 'operate') <> '{}';
    end if;
    return pgbaton._wait_cause(
        'dependency', job_id, v_queue, format('Job %s waits for job %s, %s', job_id, v_parent.id, v_which),
        case
            when v_needs_operator then 'Let it run regardless, or cancel it.'
            when v_parent.status = 'cancel' then 'The next claim cancels it.'
        end,
        case when v_needs_operator then
            pgbaton._cause_action('stop_waiting', v_queue, job_id) || pgbaton._cause_cancel(job_id)
        end,
        blocker_id => v_parent.id
    );
end;
$$;
