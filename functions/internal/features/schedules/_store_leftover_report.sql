-- Stores a worker's report for a key. Deletes those of workers that unregistered more than 15 seconds ago, which is
-- long enough for a worker to restart and report again.
create or replace function pgbaton._store_leftover_report(
    queue_id integer, singleton_key text, worker_id text, job_ids bigint[], at timestamptz
)
returns pgbaton.leftover_report
language plpgsql volatile
as $$
declare
    v_own pgbaton.leftover_report;
    v_other pgbaton.leftover_report;
begin
    insert into pgbaton.leftover_report as r (queue_id, singleton_key, worker_id, job_ids, reported_at, reporting_since)
    values (queue_id, singleton_key, worker_id, job_ids, at, at)
    on conflict on constraint leftover_report_pkey do update
    set job_ids = excluded.job_ids, reported_at = at, stopped_at = null,
        reporting_since = case when abs(extract(epoch from at - r.reported_at)) <= 60 then r.reporting_since else at end
    returning r.* into v_own;
    for v_other in
        select r.* from pgbaton.leftover_report as r
        where r.queue_id = v_own.queue_id and r.singleton_key = v_own.singleton_key and r.worker_id <> v_own.worker_id
            and not exists (select from pgbaton.worker as w where w.worker_id = r.worker_id offset 0)
        for update skip locked
    loop
        if v_other.stopped_at is null then
            update pgbaton.leftover_report as r set stopped_at = at
            where (r.queue_id, r.singleton_key, r.worker_id) = (v_own.queue_id, v_own.singleton_key, v_other.worker_id);
        elsif abs(extract(epoch from at - v_other.stopped_at)) > 15 then
            delete from pgbaton.leftover_report as r
            where (r.queue_id, r.singleton_key, r.worker_id) = (v_own.queue_id, v_own.singleton_key, v_other.worker_id);
        end if;
    end loop;
    return v_own;
end;
$$;
