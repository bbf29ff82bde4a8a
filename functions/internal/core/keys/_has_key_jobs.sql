-- Whether a key has a holder or a waiting job. Uses the caller's snapshot.
create or replace function pgbaton._has_key_jobs(queue_id integer, singleton_key text)
returns boolean
language plpgsql stable
as $$
begin
    return exists (
        select from only pgbaton.span as s
        where s.queue_id = _has_key_jobs.queue_id and s.singleton_key = _has_key_jobs.singleton_key
            and s.state = 'waiting'
        order by s.queue_id desc, s.singleton_key desc, s.key_position desc  -- as in _busy_keys
        limit 1 offset 0
    ) or exists (select from pgbaton._key_holders(queue_id, singleton_key) offset 0);
end;
$$;
