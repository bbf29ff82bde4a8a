-- The sorted ids of the queues for which an idle worker is notified: the named ones, even if paused, and the
-- _awaited_queue_id of each that is missing or not granted. If queues is null, those that the caller may work on, where
-- null means all.
create or replace function pgbaton._listened_queues(queues text[])
returns integer[]
language plpgsql stable
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('work');
begin
    if queues is not null then
        return array(
            select distinct coalesce((
                select q.id from pgbaton.queue as q
                where q.name = u.name and (v_allowed is null or v_allowed[width_bucket(q.id, v_allowed)] = q.id)
            ), pgbaton._awaited_queue_id(u.name))
            from unnest(queues) as u (name)
            order by 1
        );
    end if;
    if v_allowed is not null then
        return array(select a.id from unnest(v_allowed) as a (id) order by a.id);
    end if;
    return null;
end;
$$;
