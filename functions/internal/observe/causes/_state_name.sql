-- What a headline calls a state, as in docs/states.md.
create or replace function pgbaton._state_name(state pgbaton.job_state)
returns text
language sql stable parallel safe
as $$
    select case state
        when 'active' then 'running'
        when 'cancelling' then 'running'
        when 'retry' then 'retrying'
        when 'unknown_retry' then 'retrying'
        when 'unscheduled' then 'cancelled'
        when 'stopped' then 'cancelled'
        when 'unknown_stopped' then 'cancelled'
        else state::text
    end
$$;
