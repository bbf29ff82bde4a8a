-- A list of one action for a cause; || joins such lists. The queue and the job are arguments unless they are null.
create or replace function pgbaton._cause_action(action text, queue text, job_id bigint, more jsonb default '{}')
returns jsonb
language sql stable
as $$
    select jsonb_build_array(jsonb_build_object(
        'action', action, 'arguments', jsonb_strip_nulls(jsonb_build_object('queue', queue, 'job_id', job_id)) || more
    ))
$$;
