-- Applies an action of act_on_jobs, other than reschedule and prioritize, to these jobs, and returns how many it
-- changed. Takes the locks of all jobs first, in lock order. Omits jobs that were changed concurrently, superseded
-- jobs, those that the queue's policy or a dependency refuses and, for erase, those that another job waits for.
create or replace function pgbaton._act_on(action text, job_ids bigint[], reason text, extra_attempts integer)
returns bigint
language plpgsql volatile
as $$
declare
    v_extra_attempts constant integer := coalesce(extra_attempts, 1);
    v_job_ids bigint[];
    v_job_id bigint;
    v_span pgbaton.span;
    v_queue text;
    v_group record;
    v_retried bigint[] := '{}';
    v_done bigint := 0;
begin
    if action = 'cancel' then
        return cardinality(c.cancelled_job_ids) from pgbaton.cancel_jobs(job_ids => job_ids) as c;
    end if;
    if action in ('retry', 'requeue') then
        v_job_ids := pgbaton._lock_failed_jobs(job_ids, action = 'requeue');
        v_job_ids := pgbaton._without_superseded(v_job_ids, is_in_place => action = 'retry');
    else
        v_job_ids := pgbaton._lock_idle_jobs(job_ids, action);
    end if;
    if action = 'erase' then
        return pgbaton.delete_jobs(
            job_ids => array(select unnest(v_job_ids) except select unnest(pgbaton._awaited_jobs(v_job_ids)))
        );
    end if;
    if action = 'retry' then
        for v_group in
            select q.name as queue, array_agg(s.lo) as job_ids
            from only pgbaton.span as s
            cross join lateral (select n.name from pgbaton.queue as n where n.id = s.queue_id offset 0) as q
            where s.lo = any (v_job_ids)
            group by q.name
        loop
            v_retried := v_retried || pgbaton._retry_jobs(v_group.queue, v_group.job_ids, v_extra_attempts);
        end loop;
        v_done := cardinality(v_retried);
        v_job_ids := array(select unnest(v_job_ids) except select unnest(v_retried) order by 1);
    end if;
    foreach v_job_id in array v_job_ids loop
        v_span := pgbaton._live_span(v_job_id);
        continue when v_span.lo is null;
        v_queue := (select q.name from pgbaton.queue as q where q.id = v_span.queue_id);
        if action in ('skip', 'delete') or v_span.policy is null and not (
            action = 'requeue' and v_span.key_position is not null
            and exists (select from pgbaton.job_edge as e where e.parent_id = v_job_id)
        ) then
            perform pgbaton._call_action(action, v_queue, v_job_id, reason, v_extra_attempts);
        else
            -- This job may be refused, which must not stop the others. Only such jobs cost a subtransaction.
            begin
                perform pgbaton._call_action(action, v_queue, v_job_id, reason, v_extra_attempts);
            exception when sqlstate 'PB006' then
                continue;
            end;
        end if;
        v_done := v_done + 1;
    end loop;
    return v_done;
end;
$$;
