-- If is_left, tells run_maintenance that the current step stopped at its deadline or its row limit, so that the next
-- call comes soon. The note is undone with the step.
create or replace function pgbaton._note_work_left(is_left boolean default true)
returns void
language plpgsql volatile
as $$
begin
    if is_left then
        perform set_config('pgbaton.work_left', 'on', true);
    end if;
end;
$$;
