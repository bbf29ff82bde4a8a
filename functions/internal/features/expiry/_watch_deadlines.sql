-- Adds a reminder for each of these jobs that has a time. It is due within a day, so that the rows of finished jobs do
-- not pile up under distant deadlines.
create or replace function pgbaton._watch_deadlines(queue_id integer, job_ids bigint[], times timestamptz[])
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
begin
    insert into pgbaton.job_deadline (check_at, job_id, queue_id)
    select least(greatest(u.at, v_now), v_now + interval '24 hours'), u.id, _watch_deadlines.queue_id
    from unnest(job_ids, times) as u (id, at)
    where u.at is not null;
end;
$$;
