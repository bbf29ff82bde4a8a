-- The answers of a row with their jobs, the latest first. A completion or a skip lasts until the answer's retention,
-- which keeps those that finished after "since". Any other end, such as a cancellation, lasts as long as its job.
-- Must stay inlinable.
create or replace function pgbaton._answers_of(queue_id integer, row_hash bytea, since timestamptz)
returns setof pgbaton.sent_row
language sql stable
as $$
    select
        a, coalesce(a.job_id, d.job_id), d.state,
        a.finished_at > since and (
            a.state = 'completed' or a.resolution is not distinct from 'skipped'
            or exists (select from pgbaton.job as j where j.id = a.job_id offset 0)
        ),
        case when a.state is distinct from 'completed' then (
            select pgbaton._shown_error(coalesce(a.state, d.state), r.last_error, r.snooze_message)
            from pgbaton.job_report as r
            where r.job_id = coalesce(a.job_id, d.job_id)
        ) end
    from pgbaton.answer as a
    left join lateral (
        select
            n.job_id,
            (select s.state from pgbaton.span as s where pgbaton._covers(s.lo, s.hi, n.job_id) limit 1) as state
        from pgbaton.dedup as n
        where a.state is null and n.queue_id = a.queue_id and n.dedup_id = a.dedup_id
        offset 0
    ) as d on true
    where a.queue_id = _answers_of.queue_id and a.row_hash = _answers_of.row_hash
    order by a.ordinal desc
$$;
