-- Locks the spans of these jobs in id order, and returns the jobs whose state still allows the action: skip, delete or
-- erase.
create or replace function pgbaton._lock_idle_jobs(job_ids bigint[], action text)
returns bigint[]
language plpgsql volatile
as $$
begin
    perform pgbaton._lock_live_spans(job_ids);
    return array(
        select i.id
        from unnest(job_ids) with ordinality as i (id, ordinal)
        cross join lateral (select pgbaton._live_span(i.id) as span offset 0) as l
        where case action
            when 'skip' then (l.span).state = 'failed'
            when 'delete' then (l.span).state in ('failed', 'waiting', 'pending', 'retry', 'unknown_retry')
                and not pgbaton._is_reserved(
                    (l.span).state, (l.span).lease_token, (l.span).queue_id, (l.span).singleton_key
                )
            else coalesce((l.span).state = 'failed', true)
        end
        order by i.ordinal
    );
end;
$$;
