-- Sends the notice 01B02 if a schedule and others of its queue can displace each other's jobs. It is not a warning,
-- because workers repeat their declarations and would fill the server's log.
create or replace function pgbaton._notice_conflict(name text, queue pgbaton.queue, at timestamptz)
returns void
language plpgsql stable
as $$
declare
    v_description text;
begin
    if queue.policy not in ('short', 'stately', 'exclusive') then
        return;
    end if;
    select c.description into v_description
    from pgbaton.schedule as s
    cross join lateral pgbaton._schedule_conflict(at, queue, coalesce(s.singleton_key, '')) as c
    where s.name = _notice_conflict.name and s.name = any (c.names);
    if found then
        raise notice using
            errcode = '01B02',
            message = format('the schedules %s share a key, so a job of one can displace the others', v_description),
            hint = 'Give each its own key, or use a singleton queue, where they take turns.';
    end if;
end;
$$;
