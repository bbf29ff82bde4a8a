-- Checks the arguments run_at and priority of act_on_jobs. Returns the new run time for reschedule, and otherwise null.
-- Raises 22023 for an argument that belongs to another action, and 22004 if prioritize lacks a priority, except in a
-- dry run.
create or replace function pgbaton._check_move(action text, run_at timestamptz, priority integer, dry_run boolean)
returns timestamptz
language plpgsql volatile
as $$
begin
    if (run_at is not null and action <> 'reschedule') or (priority is not null and action <> 'prioritize') then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format(
                '%s does not apply to the action %s', case when run_at is null then 'priority' else 'run_at' end, action
            ),
            hint = 'run_at is for reschedule, priority for prioritize.';
    elsif action = 'prioritize' and priority is null and dry_run is not true then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'prioritize requires a priority',
            hint = 'Pass a number; larger is claimed first.';
    elsif action = 'reschedule' then
        return greatest(pgbaton._check_run_at(run_at, null), pgbaton._now());
    end if;
    return null;
end;
$$;
