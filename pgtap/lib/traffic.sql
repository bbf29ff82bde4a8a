-- Traffic on the test clock, for the figures by job type and worker.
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
