-- Row task: records that logged jobs no longer block their key.
-- If job_ids is null, it only finds them.
create or replace function pgbaton._task_end_key_blocks(at timestamptz, job_ids bigint[])
returns jsonb
language plpgsql volatile
as $$
begin
    if job_ids is null then
        return jsonb_build_object('rows', pgbaton._ended_key_blocks(at));
    end if;
    update pgbaton.key_block as b set ended_at = at
    where b.ended_at is null and b.job_id = any (job_ids);
    return jsonb '{}';
end;
$$;
