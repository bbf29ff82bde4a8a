-- Row task: expires the failed jobs that are past their dead_letter_retention.
-- If job_ids is null, it only finds them.
create or replace function pgbaton._task_expire_dead_letters(at timestamptz, job_ids bigint[])
returns jsonb
language plpgsql volatile
as $$
begin
    if job_ids is null then
        return jsonb_build_object('rows', pgbaton._old_dead_letters(at));
    end if;
    return jsonb_build_object('dead_letters_expired', pgbaton._expire_dead_letters(job_ids));
end;
$$;
