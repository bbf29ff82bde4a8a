-- The causes for a job whose queue or key an operator has paused.
create or replace function pgbaton._causes_paused(job_id bigint, span pgbaton.span, queue text)
returns setof pgbaton.cause
language plpgsql volatile
as $$
declare
    v_causes record;
    v_fact text;
begin
    select c.is_queue_paused, c.is_key_paused into v_causes from pgbaton._stuck_causes(span) as c;
    if v_causes.is_queue_paused then
        v_fact := format('Queue "%s" is paused', queue);
        return next pgbaton._cause(
            'paused queue', job_id, queue, v_fact, format('%s. Call pgbaton.resume_queue(%L).', v_fact, queue),
            actions => pgbaton._cause_action('resume_queue', queue, null)
        );
    end if;
    if v_causes.is_key_paused then
        v_fact := format('Key "%s" is paused', span.singleton_key);
        return next pgbaton._cause(
            'paused key', job_id, queue, v_fact,
            format('%s. Call pgbaton.resume_key(%L, %s).', v_fact, queue, pgbaton._literal(span.singleton_key)),
            actions => pgbaton._cause_action(
                'resume_key', queue, null, jsonb_build_object('singleton_key', span.singleton_key)
            )
        );
    end if;
end;
$$;
