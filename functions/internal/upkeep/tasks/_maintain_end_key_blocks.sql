-- Closes the entries in key_block whose job no longer blocks its key. names: job ids.
create or replace function pgbaton._maintain_end_key_blocks(at timestamptz, names text[] default null)
returns jsonb
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(10000);
begin
    if names is null then
        return jsonb_build_object('rows', pgbaton._found_rows(v_max_rows, array(
            select b.job_id::text from pgbaton.key_block as b
            where b.ended_at is null and b.noted_at <> at and not exists (
                select from only pgbaton.span as s where s.lo = b.job_id and pgbaton._blocks_key(s) offset 0
            )
            limit v_max_rows
            for update skip locked
        )));
    end if;
    update pgbaton.key_block as b set ended_at = at where b.ended_at is null and b.job_id = any (names::bigint[]);
    return jsonb '{}';
end;
$$;
