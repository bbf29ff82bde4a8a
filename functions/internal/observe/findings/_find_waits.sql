-- The one rule for jobs that wait too long. Each wait has a witness: the job at which the waiting begins, such as the
-- first of a lane or the holder of a key. Its hold gives the kind of the finding, and _advise_on_wait later asks its
-- causes for advice. Of each queue and hold, the longest wait is reported.
--
-- The functions that list witnesses share their columns. since: when the wait began, if known. until: when the hold
-- ends, if known. is_alert: it has lasted too long. subject: what it concerns besides the job.
create or replace function pgbaton._find_waits(at timestamptz, queue_ids integer[])
returns setof pgbaton.finding
language plpgsql volatile
as $$
begin
    return query
    select f.*
    from (
        select distinct on (n.queue_id, n.hold) n.*, count(*) over (partition by n.queue_id, n.hold) as amount
        from (
            select * from pgbaton._waiting_lanes(at, queue_ids)
            union all
            select * from pgbaton._waiting_keys(at, queue_ids)
            union all
            select * from pgbaton._waiting_children(queue_ids)
            union all
            select * from pgbaton._lasting_pauses(at, queue_ids)
            union all
            select * from pgbaton._lasting_leases(at, queue_ids)
        ) as n
        order by n.queue_id, n.hold, n.is_alert desc, n.since, n.job_id
    ) as w
    inner join pgbaton._wait_kinds() as k on k.hold = w.hold
    cross join lateral (select n.name, n as queue from pgbaton.queue as n where n.id = w.queue_id offset 0) as q
    -- The job that asked for a pause says more than one that waits for its end.
    cross join lateral (
        select coalesce(case when w.hold in ('queue pause', 'tenant pause', 'repeated pauses') then
            pgbaton._pausing_job(q.queue, coalesce(w.subject ->> 'tenant', ''))
        end, w.job_id)
        offset 0
    ) as j (id)
    cross join lateral pgbaton._finding(
        k.kind, q.name, w.since,
        format(
            k.headline,
            concat(
                'tenant ' || pgbaton._quoted(w.subject ->> 'tenant') || ' in ',
                pgbaton._subject_text(q.name, w.subject ->> 'job_type')
            ),
            pgbaton._duration_text(at - w.since), j.id, pgbaton._quoted(w.subject ->> 'singleton_key'),
            pgbaton._quoted(w.subject ->> 'worker_id')
        ),
        w.subject || jsonb_build_object('hold', w.hold, 'job_id', j.id),
        concat_ws(
            ' ', 'This ends in ' || pgbaton._duration_text(w.until - at) || '.',
            case when w.amount > 1 and k.unit is not null then
                format('The same goes for %s.', pgbaton._count_text(w.amount - 1, 'other ' || k.unit))
            end
        ),
        k.advice, case when j.id is not null then 'why_not_running' end, jsonb_build_object('job_id', j.id),
        case when k.kind in ('blocked keys', 'delayed keys', 'snoozes', 'timed pause') then
            pgbaton._last_message(j.id)
        end,
        case when w.hold = 'running' then
            'The rest of its key ' || pgbaton._quoted(w.subject ->> 'singleton_key') || ' waits for it.'
        end,
        -- A queue with its own longest_wait may be paused for that long.
        case when w.hold = 'paused queue' and not w.is_alert and pgbaton._own_longest_wait(w.queue_id) is not null then
            'info'
        end,
        w.is_alert
    ) as f
    order by w.since, q.name, w.hold;
end;
$$;
