-- The cause that names a parent that a job waits for, preferably one that blocks it. Null if it waits for no parent.
create or replace function pgbaton._cause_parent(job_id bigint)
returns pgbaton.cause
language plpgsql volatile
as $$
declare
    v_wait pgbaton.job_wait;
    v_parent record;
    v_span pgbaton.span;
    v_queue text;
    v_cause pgbaton.cause;
    v_failed pgbaton.cause;
    v_state pgbaton.job_state;
    v_template text;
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
        return pgbaton._cause(
            'dependency', job_id, v_queue, format('Job %s waited for jobs that have finished', job_id),
            format(
                'Job %s waited for jobs that have finished: the next claim releases it, or a later one if many jobs '
                'are being released.', job_id
            ),
            'One of the next claims releases it.'
        );
    end if;
    v_cause := pgbaton._cause(
        'dependency', job_id, v_queue, format('Job %s waits for job %s, which ', job_id, v_parent.id), null,
        blocker_id => v_parent.id
    );
    if v_parent.status is null then
        v_cause.headline := v_cause.headline || 'is in a queue that you cannot access';
        v_cause.sentence := format(
            '%s. pgbaton.stop_waiting(%L, %s) lets it run regardless.', v_cause.headline, v_queue, job_id
        );
    else
        v_span := pgbaton._live_span(v_parent.id);
        v_state := pgbaton._state_of(v_parent.id);
        v_template := concat(
            v_cause.headline, case when v_wait.on_failed = 'supersede' then 'it supersedes and which ' end,
            case
                when v_state is null then 'no longer exists and will not complete'
                when v_parent.status <> 'settled' and exists (
                    select from pgbaton.job_history as h
                    where pgbaton._covers(h.lo, h.hi, v_parent.id) and h.resolution = 'expired' and h.state <> 'failed'
                ) then 'expired and will not complete'
                when v_span.lo is null and v_parent.status <> 'settled' then 'finished as %s and will not complete'
                else 'is %s'
            end,
            case when v_parent.open_count > 1 then format(', and for %s more', v_parent.open_count - 1) end
        );
        v_cause.headline := format(v_template, pgbaton._state_name(v_state));
        v_cause.sentence := format(v_template, v_state) || '.';
        if v_parent.status = 'cancel' then
            v_cause.advice := 'The next claim cancels it.';
            v_cause.sentence := v_cause.sentence || ' ' || v_cause.advice;
            return v_cause;
        elsif pgbaton._granted_ids(array[v_parent.id], 'operate') = '{}' then
            return v_cause;
        elsif v_parent.status <> 'blocked' then
            v_cause.sentence := format(
                '%s Call pgbaton.why_not_running(%s) for details.', v_cause.sentence, v_parent.id
            );
            return v_cause;
        elsif v_span.lo is not null then
            v_failed := pgbaton._cause_failed(
                v_span, (select q.name from pgbaton.queue as q where q.id = v_span.queue_id)
            );
            v_cause.sentence := format('%s %s.', v_cause.sentence, v_failed.sentence);
            v_cause.named := v_failed.named;
            return v_cause;
        end if;
        v_cause.sentence := format(
            '%s Call pgbaton.stop_waiting(%L, %s) or cancel it.', v_cause.sentence, v_queue, job_id
        );
    end if;
    v_cause.advice := 'Let it run regardless, or cancel it.';
    v_cause.actions := pgbaton._cause_action('stop_waiting', v_queue, job_id) || pgbaton._cause_cancel(job_id);
    v_cause.named := v_cause.actions;
    return v_cause;
end;
$$;
