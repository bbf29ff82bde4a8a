-- Raises PB009 if another role enqueued jobs of this range of a run, unless the caller may monitor their queue.
create or replace function pgbaton._require_own_jobs(run_id text, queue_ids integer[], first_id bigint, last_id bigint)
returns void
language plpgsql stable
as $$
begin
    perform
    from (
        select distinct g.queue_id from pgbaton.enqueue_range as g
        where g.run_id = _require_own_jobs.run_id and g.lo between first_id and last_id
            and (queue_ids is null or g.queue_id = any (queue_ids)) and g.producer <> pgbaton._actor()
        offset 0
    ) as o
    where not pgbaton._may_monitor(o.queue_id);
    if found then
        raise exception using
            errcode = 'PB009',
            message = format('role %s may not read the jobs of other producers', pgbaton._actor()),
            hint = 'Grant it pgbaton_monitor and, if it is queue-restricted, the action monitor with grant_queue().';
    end if;
end;
$$;
