-- Traffic on the test clock, for the figures by job type and the outliers.
\ir internals.sql

-- Enqueues and runs jobs one after the other. Each waits for `wait`, runs for `run`, and fails if there is an error.
create function tap.run_jobs(
    job_type text, jobs integer, run interval default '1 second', worker text default 'w', error text default null,
    wait interval default '0', queue text default 'q', tags text[] default '{}'
)
returns void language plpgsql as $$
declare
    v_job pgbaton.claimed_job;
begin
    for i in 1 .. jobs loop
        perform pgbaton.enqueue_job(queue, job_type => job_type, tags => tags, max_attempts => 1), tap.advance(wait);
        select * into strict v_job from pgbaton.claim_job_batch(worker, array[queue], array[job_type], batch_size => 1);
        perform tap.advance(run);
        if error is null then
            perform pgbaton.complete_job(v_job.id, lease_token => v_job.lease_token);
        else
            perform pgbaton.fail_job(v_job.id, error, v_job.lease_token);
        end if;
    end loop;
end;
$$;

-- The times from since to until, one step apart.
create function tap.every(step interval, since timestamptz, until timestamptz)
returns timestamptz[] language sql as $$ select array(select generate_series(since, until, step)) $$;

-- The findings on job types and workers that behave unusually.
create view tap.outlier as
select f.*, concat_ws(' ', f.headline || '.', f.cause, f.error, f.detail, f.advice) as said
from pgbaton.findings() as f
where
    f.kind in ('failing worker', 'failures', 'lost leases', 'slower')
    or f.kind = 'stopped' and f.severity <> 'info';

create function tap.outliers() returns text language sql as $$
    select coalesce(string_agg(o.line, ', ' order by o.line), '')
    from (select concat_ws(' ', kind, subject ->> 'job_type', subject ->> 'worker_id') from tap.outlier) as o (line)
$$;
