-- Restricts a job filter to the states in which the action applies. Raises 22023 for an unknown action, or for a filter
-- without a condition.
create or replace function pgbaton._action_filter(action text, filter jsonb)
returns jsonb
language plpgsql immutable parallel safe
as $$
declare
    v_possible constant jsonb := case
        when action in ('retry', 'skip', 'requeue') then jsonb '["failed"]'
        when action = 'cancel' then '["waiting", "pending", "active", "retry", "unknown_retry", "cancelling"]'
        when action in ('reschedule', 'prioritize') then '["waiting", "pending", "retry", "unknown_retry"]'
        when action = 'delete' then '["waiting", "pending", "retry", "unknown_retry", "failed"]'
        when action = 'erase' then
            '["failed", "given_up", "completed", "stopped", "unscheduled", "unknown_stopped", "expired"]'
    end;
    v_states jsonb;
begin
    if v_possible is null then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('action %s is unknown', coalesce(pgbaton._quoted(action), 'null')),
            hint = 'The actions are retry, skip, requeue, reschedule, prioritize, cancel, delete and erase.';
    end if;
    if filter - 'extra_attempts' in ('{}', '{"min_attempts": 0}') then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'the filter is empty',
            hint = 'Pass at least one condition, for example {"queue": "mail"} or {"states": ["failed"]}.';
    end if;
    v_states := (
        select jsonb_agg(s.state) from jsonb_array_elements(v_possible) as s (state)
        where not filter ? 'states' or filter -> 'states' @> s.state
    );
    -- If the action applies to none of the requested states, the filter must match nothing.
    return filter || case
        when v_states is null then jsonb '{"ids": []}' else jsonb_build_object('states', v_states)
    end;
end;
$$;
