-- The causes for which this job itself is stuck until an operator acts.
-- operated_ids: the queues that the caller may operate (null for all), which must include the job's queue.
create or replace function pgbaton._operator_causes(job_id bigint, operated_ids integer[])
returns setof pgbaton.wait_cause
language plpgsql volatile
as $$
declare
    v_span constant pgbaton.span := pgbaton._live_span(job_id);
    v_queue constant text := (select q.name from pgbaton.queue as q where q.id = v_span.queue_id);
    v_payload_error constant text :=
        'payload|argument|valid|malformed|missing|required|unknown|unsupported|unexpected|must (be|not)|violat'
        '|pars(e|ing)|decod|deserial|bad.?request|unprocessable|(key|type|value|attribute|index|data|division)error';
    v_failed pgbaton.wait_cause;
    v_parent record;
    v_headline text;
begin
    if v_span.lo is null or v_span.state in ('active', 'cancelling') then
        return;
    end if;
    if v_span.state = 'failed' then
        v_failed := pgbaton._cause_of_failure(v_span, v_queue);
        return next v_failed;
        if v_span.held_key is not null and v_failed.action = 'retry_job'
            and left(v_failed.error, 1000) collate "C" ~* v_payload_error
        then
            return next pgbaton._wait_cause(
                'payload', job_id, v_queue, format('The payload of job %s may be wrong', job_id),
                'If so, retry it with a corrected one; it keeps its place in the key.',
                pgbaton._cause_action('retry_with_payload', v_queue, job_id, '{"payload": null}')
            );
        end if;
    elsif pgbaton._waits_for_parents(v_span.run_at) then
        -- Reveal nothing about a parent that the caller may not operate, not even whether it has finished.
        select b.blocker_id as id, f.is_foreign into v_parent
        from pgbaton._blockers_of(job_id) as b
        cross join lateral (
            select operated_ids is not null and pgbaton._granted_ids(array[b.blocker_id], 'operate') = '{}'
        ) as f (is_foreign)
        where b.is_parent and (
            f.is_foreign or pgbaton._parent_status(
                b.blocker_id, (select w.on_failed from pgbaton.job_wait as w where w.child_id = job_id limit 1)
            ) = 'blocked' and (pgbaton._live_span(b.blocker_id)).lo is null
        )
        limit 1;
        v_headline := case
            when v_parent.is_foreign
                then format('Job %s waits for job %s, which you may not operate', job_id, v_parent.id)
            when not v_parent.is_foreign
                then format('Job %s waits for job %s, which will never complete', job_id, v_parent.id)
            when pgbaton._is_on_cycle(job_id) then format('Job %s is in a dependency cycle', job_id)
        end;
        if v_headline is not null then
            return next pgbaton._wait_cause(
                case when v_parent.id is null then 'cycle' else 'dependency' end, job_id, v_queue, v_headline,
                'Let it run regardless, or cancel it.',
                pgbaton._cause_action('stop_waiting', v_queue, job_id) || pgbaton._cause_cancel(job_id),
                blocker_id => v_parent.id
            );
        end if;
    end if;
    return query select c.* from pgbaton._pause_causes(job_id, v_span, v_queue) as c;
end;
$$;
