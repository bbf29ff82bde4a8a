-- Deletes the chunks that Spark staged more than a day ago, with their stored rows.
-- names: each is an attempt, a space and a chunk number.
create or replace function pgbaton._maintain_delete_old_spark_chunks(at timestamptz, names text[] default null)
returns jsonb
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(50);
    v_chunk record;
begin
    if names is null then
        return jsonb_build_object('rows', pgbaton._found_rows(v_max_rows, array(
            select format('%s %s', o.attempt, o.chunk_no) from pgbaton.spark_chunk as o
            where o.staged_at < at - interval '1 day'
            limit v_max_rows
            for update skip locked
        )));
    end if;
    for v_chunk in
        delete from pgbaton.spark_chunk as c
        where c.ctid = any (array(
            select o.ctid
            from unnest(names) as n (name)
            cross join lateral (
                select s.ctid from pgbaton.spark_chunk as s
                where s.attempt = split_part(n.name, ' ', 1)::uuid and s.chunk_no = split_part(n.name, ' ', 2)::integer
                offset 0
            ) as o
        ))
        returning c.los, c.his
    loop
        perform pgbaton._delete_stored_jobs(v_chunk.los, v_chunk.his);
    end loop;
    return jsonb '{}';
end;
$$;
