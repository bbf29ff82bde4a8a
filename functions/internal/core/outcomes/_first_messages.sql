-- The first non-empty message of each job. messages is parallel to job_ids, which may repeat. Must stay inlinable.
create or replace function pgbaton._first_messages(job_ids bigint[], messages text[])
returns table (id bigint, message text)
language sql immutable
as $$
    select distinct on (i.id) i.id, i.message
    from unnest(job_ids, messages) with ordinality as i (id, message, ordinal)
    where i.message <> ''
    order by i.id, i.ordinal
$$;
