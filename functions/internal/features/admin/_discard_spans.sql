-- Archives and audits detached spans that are not running, for the call skip_job, delete_job or delete_dead_job. A
-- failed job stays failed, one that never ran becomes unscheduled, and one between attempts becomes stopped.
create or replace function pgbaton._discard_spans(spans pgbaton.span[], call text, reason text)
returns void
language plpgsql volatile
as $$
begin
    perform pgbaton._archive(
        array_agg(s::pgbaton.span), f.state, case when call = 'skip_job' then 'skipped' else 'deleted' end
    )
    from unnest(spans) as s
    cross join lateral (
        select case
            when s.state = 'failed' then 'failed'::pgbaton.job_state
            when s.state in ('waiting', 'pending') and s.claimed_at is null then 'unscheduled'
            else 'stopped'
        end as state
    ) as f
    group by f.state;
    perform pgbaton._audit_spans(call, spans, reason);
end;
$$;
