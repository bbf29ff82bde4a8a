-- For the detached spans of attempts that started and were cut short: releases the jobs that have another attempt, as
-- _release does. Returns the others, each as a span of its own and still detached. The caller must fail them.
create or replace function pgbaton._release_unless_last(spans pgbaton.span[], run_in interval)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_last pgbaton.span[];
    v_others pgbaton.span[];
begin
    select array_agg(p.span) filter (where p.is_last), array_agg(p.span) filter (where p.is_last is not true)
    into v_last, v_others
    from (
        select
            pgbaton._span_part(j.span, j.job_id, j.job_id) as span,
            (j.span).attempt >= pgbaton._max_attempts(j.options, (j.queue).max_attempts, (j.span).extra_attempts)
            as is_last
        from pgbaton._jobs_of(spans) as j
    ) as p;
    if v_others is not null then
        perform pgbaton._release(case when v_last is null then spans else v_others end, run_in);
    end if;
    return v_last;
end;
$$;
