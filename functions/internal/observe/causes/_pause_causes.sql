-- The causes for a job whose queue or key an operator has paused.
create or replace function pgbaton._pause_causes(job_id bigint, span pgbaton.span, queue text)
returns setof pgbaton.wait_cause
language plpgsql volatile
as $$
declare
    v_causes record;
begin
    select c.is_queue_paused, c.is_key_paused into v_causes from pgbaton._stuck_causes(span) as c;
    if v_causes.is_queue_paused then
        return next pgbaton._wait_cause(
            'paused queue', job_id, queue, format('Queue "%s" is paused', queue),
            actions => pgbaton._cause_action('resume_queue', queue, null)
        );
    end if;
    if v_causes.is_key_paused then
        return next pgbaton._wait_cause(
            'paused key', job_id, queue, format('Key "%s" is paused', span.singleton_key),
            actions => pgbaton._cause_action(
                'resume_key', queue, null, jsonb_build_object('singleton_key', span.singleton_key)
            )
        );
    end if;
end;
$$;
