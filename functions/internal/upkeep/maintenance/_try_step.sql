-- Runs one step of a _maintenance_task in a subtransaction, and returns its result. On an error it returns {"failed":
-- {name: {"code": SQLSTATE, "message": text}}}, where name is that of the task, followed by the subject in quotes.
-- Waits for each lock for max_wait if given; otherwise for 200 ms, or a twentieth of the _time_left if that is less.
-- Calls that run during an upgrade reach the current tasks through this function, so keep its name and signature.
create or replace function pgbaton._try_step(
    step text, at timestamptz, subject text default null, since timestamptz default null,
    max_spans integer default null, max_wait text default null
)
returns jsonb
language plpgsql volatile
set lock_timeout = '200ms'
as $$
declare
    v_message text;
    v_left constant interval := pgbaton._time_left();
begin
    if max_wait is null and v_left < interval '4 seconds' then
        max_wait := greatest(1, ceil(date_part('epoch', v_left) * 50))::text;
    end if;
    if max_wait is not null then
        perform set_config('lock_timeout', max_wait, true);  -- the set clause restores it on return
    end if;
    return pgbaton._maintenance_task(step, at, subject, since, max_spans);
exception
    -- Errors that data, objects, locks or limits can cause in one step. Those that concern the whole call are raised
    -- and roll it back: cancellation, shutdown, a read-only server, or a snapshot that is too old.
    when data_exception or integrity_constraint_violation or cardinality_violation
        or object_not_in_prerequisite_state or deadlock_detected
        or syntax_error_or_access_rule_violation or dependent_objects_still_exist or feature_not_supported
        or insufficient_resources or program_limit_exceeded or system_error or internal_error
        or plpgsql_error or sqlstate 'PB000'
    then
        v_message := sqlerrm;
        raise log 'pgbaton: maintenance step "%" failed: %', step, sqlstate;
        return jsonb_build_object('failed', jsonb_build_object(
            step || coalesce(' "' || subject || '"', ''),
            jsonb_build_object('code', sqlstate, 'message', left(v_message, 1000))
        ));
end;
$$;
