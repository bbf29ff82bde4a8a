-- For health(): the age of a queue's dead letters, and the most common error of the latest 100. jobs: their number.
create or replace function pgbaton._describe_dead_letters(queue_id integer, jobs bigint, at timestamptz)
returns text
language plpgsql volatile
as $$
declare
    v_common record;
    v_newest text;
    v_oldest text;
begin
    select
        max(max(s.changed_at)) over () as newest_at, count(*) over () as causes,
        (array_agg(s.lo order by s.changed_at desc, s.lo desc))[1] as job_id,
        (array_agg(r.error order by s.changed_at desc, s.lo desc))[1] as error
    into v_common
    from pgbaton._latest_dead_letters(queue_id, 100) as s
    left join lateral (
        select left(n.last_error, 1000) as error from pgbaton.job_report as n where n.job_id = s.lo offset 0
    ) as r on true
    group by pgbaton._error_cause(r.error)
    order by count(*) desc, max(s.changed_at) desc, max(s.lo) desc
    limit 1;
    if not found then  -- they were cleared between the reads
        return null;
    end if;
    v_newest := pgbaton._age_text(at - v_common.newest_at);
    select pgbaton._age_text(at - s.changed_at) into v_oldest from only pgbaton.span as s
    where s.queue_id = _describe_dead_letters.queue_id and s.state = 'failed' and not s.ready and s.run_at is null
    order by s.run_at, s.queue_id, s.changed_at, s.lo
    limit 1;
    return format(
        'In "%s", %s failed %s ago, %swith %s (job %s).%s',
        (select q.name from pgbaton.queue as q where q.id = queue_id), jobs,
        concat_ws(' to ', v_newest, nullif(v_oldest, v_newest)), case when v_common.causes > 1 then 'most often ' end,
        coalesce(
            to_jsonb(left(v_common.error, 120) || case when length(v_common.error) > 120 then '…' else '' end)::text,
            'no error message'
        ),
        v_common.job_id, ' ' || pgbaton._why_not_to_retry(v_common.job_id, queue_id)
    );
end;
$$;
