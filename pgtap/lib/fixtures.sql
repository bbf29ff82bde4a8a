-- Helpers for tests: \ir this file after "begin". They live in schema tap and go with the rollback.

-- The clock. The first call replaces the body of pgbaton._now() for the rest of the transaction and keeps all
-- else of it (language, volatility, settings, owner, grants), so that whoever calls or inlines it is planned anew.
-- Later calls only change a setting. Security definer: a test may move the clock under any role.
create or replace function tap.set_now(instant timestamptz)
returns void
language plpgsql volatile security definer
as $$
declare
    v_now constant regprocedure := 'pgbaton._now()';
    v_source text;
begin
    if coalesce(current_setting('tap.now', true), '') = '' then
        select p.prosrc into strict v_source from pg_catalog.pg_proc as p where p.oid = v_now;
        execute replace(
            pg_get_functiondef(v_now), v_source,
            'select pg_catalog.current_setting(''tap.now'')::pg_catalog.timestamptz'
        );
    end if;
    perform set_config('tap.now', to_char(instant at time zone 'UTC', 'YYYY-MM-DD HH24:MI:SS.US') || '+00', true);
end;
$$;

-- Moves the clock; stops it first if it still runs.
create or replace function tap.advance(step interval)
returns void
language sql volatile security definer
as $$ select tap.set_now(pgbaton._now() + step) $$;

-- Lets a queue of any policy accept keys and tenants, as labels where they have no effect.
create or replace function tap.take_labels(queue text) returns void language sql as $$
    select pgbaton.set_fifo_mode($1, false) from pgbaton.list_queues() as l where l.queue = $1 and l.policy = 'standard';
    select pgbaton.set_tenant_mode($1, false) from pgbaton.get_queue($1) as m where not (m.has_tenants or m.tenants_are_labels);
$$;

-- The kinds of a job's wait causes with their actions, such as "key, failed: retry_job".
create or replace function tap.causes(job_id bigint) returns text language sql as $$
    select string_agg(concat_ws(': ', c.kind, c.action), ', ') from pgbaton.wait_causes(job_id) as c
$$;

-- The immediate reason why a job waits.
create or replace function tap.cause(job_id bigint) returns pgbaton.wait_cause language sql as $$
    select c from pgbaton.wait_causes(job_id) as c limit 1
$$;

-- The findings on waits, such as "backlog! (busy workers)". The mark stands for an alert.
create function tap.waits() returns text language plpgsql as $$
begin
    return (
        select coalesce(string_agg(
            format('%s%s (%s)', f.kind, case when f.is_alert then '!' end, f.subject ->> 'hold'), ', '
            order by f.kind, f.subject ->> 'hold'
        ), '')
        from pgbaton.findings() as f
        where f.subject ? 'hold'
    );
end;
$$;

create function tap.wait_under(hold text, queue text default null) returns pgbaton.finding language plpgsql as $$
begin
    return (select f from pgbaton.findings(queue) as f where f.subject ->> 'hold' = hold limit 1);
end;
$$;

-- The checks of jobs and workers that do not pass, such as "failed jobs: bad".
create function tap.failed_checks() returns text language plpgsql as $$
begin
    return (
        select coalesce(string_agg(h.check_name || ': ' || h.status, ', '), '') from pgbaton.health() as h
        where h.status <> 'ok' and h.check_name ~ 'jobs|workers|schedules'
    );
end;
$$;
