-- Deletes the entries in key_block whose block ended more than 30 days ago, or whose queue was dropped.
-- names: job ids.
create or replace function pgbaton._maintain_delete_old_key_blocks(at timestamptz, names text[] default null)
returns jsonb
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(10000);
begin
    if names is null then
        return jsonb_build_object('rows', pgbaton._found_rows(v_max_rows, array(
            select b.job_id::text from pgbaton.key_block as b
            where b.ended_at < at - interval '30 days'
                or not exists (select from pgbaton.queue as q where q.id = b.queue_id)
            limit v_max_rows
            for update skip locked
        )));
    end if;
    delete from pgbaton.key_block as b where b.job_id = any (names::bigint[]);
    return jsonb '{}';
end;
$$;
