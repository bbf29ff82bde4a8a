-- Describes how two definitions of a schedule differ; null if they do not. The data of its jobs is not quoted, because
-- the log outlasts retention and erasure.
create or replace function pgbaton._schedule_changes(earlier pgbaton.schedule, later pgbaton.schedule)
returns text
language sql stable
as $$
    select nullif(concat_ws(
        ', ',
        pgbaton._change(
            'queue', (select to_jsonb(q.name) from pgbaton.queue as q where q.id = earlier.queue_id),
            (select to_jsonb(q.name) from pgbaton.queue as q where q.id = later.queue_id)
        ),
        pgbaton._change('cron', to_jsonb(earlier.cron), to_jsonb(later.cron)),
        pgbaton._change('time_zone', earlier.time_zone, later.time_zone),
        pgbaton._change('priority', earlier.priority, later.priority),
        pgbaton._change('singleton_key', to_jsonb(earlier.singleton_key), to_jsonb(later.singleton_key)),
        pgbaton._change('job_type', to_jsonb(earlier.job_type), to_jsonb(later.job_type)),
        pgbaton._change('tags', earlier.tags, later.tags),
        pgbaton._change('missed_runs', earlier.missed_runs, later.missed_runs),
        pgbaton._change('expires_in', earlier.expires_in, later.expires_in),
        pgbaton._change('max_attempts', (earlier.options).max_attempts, (later.options).max_attempts),
        pgbaton._change('retry_delay', (earlier.options).retry_delay, (later.options).retry_delay),
        pgbaton._change('retry_backoff', (earlier.options).retry_backoff, (later.options).retry_backoff),
        pgbaton._change('backoff_schedule', (earlier.options).backoff_schedule, (later.options).backoff_schedule),
        pgbaton._change('declared in code', earlier.declared_at is not null, later.declared_at is not null),
        case when earlier.payload <> later.payload then 'payload changed' end,
        case when (earlier.options).headers is distinct from (later.options).headers then 'headers changed' end,
        case when (earlier.options).keys_if_undelivered is distinct from (later.options).keys_if_undelivered
            then 'keys_if_undelivered changed'
        end
    ), '')
$$;
