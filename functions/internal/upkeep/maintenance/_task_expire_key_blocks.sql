-- Row task: deletes old entries from the log of blocked keys.
-- If job_ids is null, it only finds them.
create or replace function pgbaton._task_expire_key_blocks(at timestamptz, job_ids bigint[])
returns jsonb
language plpgsql volatile
as $$
begin
    if job_ids is null then
        return jsonb_build_object('rows', pgbaton._old_key_blocks(at));
    end if;
    delete from pgbaton.key_block as b where b.job_id = any (job_ids);
    return jsonb '{}';
end;
$$;
