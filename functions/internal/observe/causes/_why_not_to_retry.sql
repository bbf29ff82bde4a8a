-- Warns against retrying early after a job's last error: it points to overload, or another job of the queue has had the
-- same error in the last five minutes. Otherwise null. Reads the latest 200 failed attempts.
create or replace function pgbaton._why_not_to_retry(job_id bigint, queue_id integer)
returns text
language plpgsql volatile
as $$
declare
    v_error constant text := (
        select left(r.last_error, 1000) from pgbaton.job_report as r where r.job_id = _why_not_to_retry.job_id
    );
    v_cause constant text := pgbaton._error_cause(v_error);
    v_recently constant timestamptz := pgbaton._now() - interval '5 minutes';
begin
    if pgbaton._is_overload(v_error) then
        return 'The error points to an overloaded service, which more attempts would make worse. '
            'Give the queue a rate limit, or lower the one that it has, before any early retry.';
    end if;
    perform from (
        select n.job_id, n.message from pgbaton.job_error as n
        where n.failed_at > v_recently
        order by n.failed_at desc
        limit 200
    ) as e
    where e.job_id <> _why_not_to_retry.job_id and case when pgbaton._error_cause(e.message) = v_cause then
        (pgbaton._live_span(e.job_id)).queue_id = _why_not_to_retry.queue_id
    end
    limit 1;
    return case when found then
        'Other jobs failed with the same error in the last five minutes, so fix its cause before any retry.'
    end;
end;
$$;
