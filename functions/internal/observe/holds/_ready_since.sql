-- Since when a claimable job has been claimable. due_since: the latest of its enqueue, run_at and changed_at, which
-- includes time behind its key. The latest 100 audit entries of the queue tell when the key was resumed, or a job
-- before this one deleted.
create or replace function pgbaton._ready_since(job_id bigint, queue_id integer, held_key text, due_since timestamptz)
returns timestamptz
language plpgsql volatile
as $$
declare
    v_queue text;
begin
    if held_key is null then
        return due_since;
    end if;
    select q.name into v_queue from pgbaton.queue as q where q.id = queue_id;
    return greatest(due_since, pgbaton._key_passed_at(job_id, queue_id, held_key), (
        select max(a.at)
        from (
            select n.at, n.action, n.job_id, n.singleton_key from pgbaton.audit as n
            where n.queue between v_queue and v_queue  -- a range, so that the planner cannot prefer the primary key
            order by n.queue desc, n.id desc
            limit 100
        ) as a
        where a.singleton_key = held_key and (
            a.action = 'resume_key'
            or (a.action in ('delete_job', 'delete_dead_job') and a.job_id < _ready_since.job_id)
        )
    ));
end;
$$;
