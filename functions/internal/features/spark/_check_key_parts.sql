-- Raises PB003 if these attempts staged a key in more than one part.
create or replace function pgbaton._check_key_parts(run_id text, attempts uuid[])
returns void
language plpgsql volatile
as $$
begin
    if exists (
        select from (
            select c.part, unnest(c.singleton_keys) as singleton_key
            from pgbaton.spark_chunk as c where c.attempt = any (attempts)
        ) as k
        where k.singleton_key is not null
        group by k.singleton_key collate "C"
        having min(k.part) < max(k.part)
    ) then
        raise exception using
            errcode = 'PB003',
            message = format('run "%s" has rows of one key in several partitions, so their order is unknown', run_id),
            hint = 'Partition the rows by key.';
    end if;
end;
$$;
