-- The jobs of a queue that the next claim or maintenance makes claimable, counted by tenant (empty: none); null if
-- there are none. Reads the earliest max_rows spans in each state, but none after the current minute.
create or replace function pgbaton._due_jobs_by_tenant(
    queue_id integer, max_rows integer, has_key_rate boolean, at timestamptz
)
returns jsonb
language plpgsql stable
as $$
begin
    return (
        select jsonb_object_agg(t.tenant, t.jobs) from (
            select (select l.tenant from pgbaton.lane as l where l.id = d.lane_id), sum(d.jobs)
            from (
                select (s.span).lane_id, sum((s.span).hi - (s.span).lo + 1) as jobs
                from unnest('{pending,retry,unknown_retry}'::pgbaton.job_state[]) as w (state)
                cross join lateral (
                    select n as span from only pgbaton.span as n
                    where n.queue_id = _due_jobs_by_tenant.queue_id and n.state = w.state
                        and n.run_at is not null and not n.ready and n.lease_until is null
                        and pgbaton._due_minute(n.run_at) <= at
                    order by pgbaton._due_minute(n.run_at), least(n.lane_id, 0), n.run_at
                    limit max_rows
                ) as s
                where case when (s.span).run_at <= at then
                    (select t.status = 'ready' from pgbaton._span_status(s.span, at, 'infinity') as t) and (
                        not has_key_rate or (s.span).held_key is null
                        or (pgbaton._key_rate(queue_id, (s.span).held_key)).until is null
                    )
                end
                group by 1
            ) as d
            group by 1
        ) as t (tenant, jobs)
    );
end;
$$;
