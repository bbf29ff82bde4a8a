-- Calls the function _maintain_TASK in a subtransaction, and returns its result. On an error it returns {"failed":
-- {task: {"code": SQLSTATE, "message": text}}}. The task is always a constant of pgbaton's own code.
-- argument: passed after at, unless it is null; so is max_rows. since, only_id: for the claim tasks.
-- Waits for each lock for max_wait if given; otherwise for 200 ms, or a twentieth of the _time_left if that is less.
create or replace function pgbaton._try_task(
    task text, at timestamptz, argument anyelement default null::text[], since timestamptz default null,
    max_rows integer default null, only_id bigint default null, max_wait text default null
)
returns jsonb
language plpgsql volatile
set lock_timeout = '200ms'
as $$
declare
    v_left constant interval := pgbaton._time_left();
    v_result jsonb;
begin
    if max_wait is null and v_left < interval '4 seconds' then
        max_wait := greatest(1, ceil(date_part('epoch', v_left) * 50))::text;
    end if;
    if max_wait is not null then
        perform set_config('lock_timeout', max_wait, true);  -- the set clause restores it on return
    end if;
    -- The claim tasks are static calls, since execute would plan them in every claim.
    if task = 'process_events' then
        perform pgbaton._process_event_batch(argument, only_id);
        return jsonb '{}';
    elsif task = 'make_jobs_due' then
        return pgbaton._maintain_make_jobs_due(at, since, max_rows, only_id);
    elsif task = 'recover_leases' then
        return pgbaton._maintain_recover_leases(at, since, max_rows, only_id);
    end if;
    execute format(
        'select pgbaton.%I(%s)', '_maintain_' || task,
        case when argument is null then '$1' when max_rows is null then '$1, $2' else '$1, $2, $3' end
    ) into v_result using at, argument, max_rows;
    return v_result;
exception
    -- Errors that data, objects, locks or limits can cause in one step. Those that concern the whole call are raised
    -- and roll it back: cancellation, shutdown, a read-only server, or a snapshot that is too old.
    when data_exception or integrity_constraint_violation or cardinality_violation
        or object_not_in_prerequisite_state or deadlock_detected
        or syntax_error_or_access_rule_violation or dependent_objects_still_exist or feature_not_supported
        or insufficient_resources or program_limit_exceeded or system_error or internal_error
        or plpgsql_error or sqlstate 'PB000'
    then
        raise log 'pgbaton: maintenance task "%" failed: %', task, sqlstate;
        return jsonb_build_object('failed', jsonb_build_object(
            task, jsonb_build_object('code', sqlstate, 'message', left(sqlerrm, 1000))
        ));
end;
$$;
