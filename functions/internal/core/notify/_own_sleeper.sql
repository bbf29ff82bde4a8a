-- The sleeper row of this worker and the calling role, if it has the same filter. Otherwise a new row without an id,
-- for _register_sleeper, which keeps only expected_by.
create or replace function pgbaton._own_sleeper(worker_id text, queue_ids integer[], filter pgbaton.worker_filter)
returns pgbaton.sleeper
language plpgsql volatile
as $$
declare
    v_floor constant bigint := pgbaton._sleeper_floor();
    v_role constant text := pgbaton._actor();
    v_sleeper pgbaton.sleeper;
begin
    select s.* into v_sleeper
    from pgbaton.sleeper as s
    where s.worker_id = _own_sleeper.worker_id and s.id >= v_floor and s.role_name = v_role
    order by s.worker_id desc, s.id desc
    limit 1;
    if v_sleeper.id is null or (v_sleeper.queue_ids, v_sleeper.job_types, v_sleeper.tags, v_sleeper.types_by_queue)
        is distinct from (queue_ids, filter.job_types, filter.tags, filter.types_by_queue)
    then
        v_sleeper := row(
            null, worker_id, v_role, pgbaton._channel(worker_id), queue_ids, filter.job_types, filter.tags,
            pgbaton._now(), null, null, null, false, false, filter.types_by_queue, null, v_sleeper.expected_by, null,
            null
        );
    end if;
    return v_sleeper;
end;
$$;
