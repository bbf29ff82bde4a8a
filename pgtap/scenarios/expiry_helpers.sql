-- Helpers for the tests of expiry. A job's payload is its name.
select tap.set_now('2030-01-01 00:00+00');

-- Enqueues jobs of one key. Those named late expire after a minute.
create function pg_temp.put(queue text, job_names text[]) returns void language sql as $$
    select count(*) from pgbaton.enqueue_jobs(queue, (
        select jsonb_agg(jsonb_build_object(
            'payload', n, 'singleton_key', 'k', 'expires_in', case n when 'late' then '1 minute' end
        ))
        from unnest(job_names) as n
    ))
$$;

-- Claims one job, and reports this outcome.
create function pg_temp.report(queue text, outcome jsonb) returns void language sql as $$
    select count(*) from pgbaton.claim_job_batch('w', array[queue], batch_size => 1) as c, pgbaton.report_and_claim(
        jsonb_build_array(outcome || jsonb_build_object('job_id', c.id, 'lease_token', c.lease_token))
    )
$$;

-- Completes jobs until a claim is empty, and returns their names.
create function pg_temp.drain(queue text, batch_size integer default 10) returns text language plpgsql as $$
declare
    v_claim record;
    v_names text;
begin
    loop
        select string_agg(c.payload #>> '{}', ' ') as names, min(c.lease_token) as token into v_claim
        from pgbaton.claim_job_batch('w', array[queue], batch_size => batch_size) as c;
        exit when v_claim.token is null;
        perform pgbaton.complete_claim(v_claim.token);
        v_names := concat_ws(' ', v_names, v_claim.names);
    end loop;
    return v_names;
end;
$$;

-- The same by report_and_claim, until that advises a wait. A bar separates the calls.
create function pg_temp.work(
    queue text, key_batch_size integer default 1, max_wait interval default null, list jsonb default '{}'
)
returns text language plpgsql as $$
declare
    v_outcomes jsonb;
    v_claimed text;
    v_wait interval;
    v_names text;
begin
    loop
        select
            jsonb_agg(jsonb_build_object('job_id', c.id, 'lease_token', c.lease_token))
                filter (where c.kind = 'claimed'),
            string_agg(c.payload #>> '{}', ' '), min(c.wait)
        into v_outcomes, v_claimed, v_wait
        from pgbaton.report_and_claim(
            coalesce(v_outcomes, '[]'), 'w', jsonb_build_array(list || jsonb_build_object('queue', queue)),
            key_batch_size => key_batch_size, max_wait => max_wait
        ) as c;
        exit when v_outcomes is null and v_wait > '0';
        v_names := concat_ws('|', v_names, coalesce(v_claimed, ''));
    end loop;
    return v_names;
end;
$$;

-- How many jobs have each state, resolution and number of attempts.
create function pg_temp.ends(queue text) returns text language sql as $$
    select string_agg(g.jobs || ' ' || g.kind, ', ' order by g.kind collate "C")
    from (
        select concat_ws(' ', j.state, j.resolution, j.attempt) as kind, count(*) as jobs
        from pgbaton.jobs as j where j.queue = ends.queue group by 1
    ) as g
$$;

-- Runs a call, and returns the minutes from now to the deadline of each live job that it added; - for none.
create function pg_temp.minutes(statement text) returns text language plpgsql as $$
declare
    v_before constant bigint[] := array(select j.id from pgbaton.jobs as j);
begin
    execute statement;
    return (
        select string_agg(
            coalesce((date_part('epoch', d.expires_at - pgbaton._now()) / 60)::text, '-'), ' ' order by j.id
        )
        from pgbaton.live_jobs as j cross join lateral pgbaton.get_job(j.id) as d
        where j.id <> all (v_before)
    );
end;
$$;
