-- Stops the clock and creates the standard queue q and the FIFO queue f, both with tenants. Needs fixtures.sql.
select tap.set_now('2030-01-01 00:00+00');
select pgbaton.create_queue('q', lease => '1 day');
select pgbaton.create_fifo_queue('f', lease => '1 day');
select pgbaton.set_tenant_mode('q');
select pgbaton.set_tenant_mode('f');
create table tap.held (id bigint, lease_token bigint, tenant text);

-- Enqueues jobs whose payload is their tenant, and returns the first id. In f each has its own key, unless one is given.
create function tap.add(queue text, tenant text, jobs integer default 1, key text default null, job_type text default '')
returns bigint language sql as $$
    select min(id) from pgbaton.enqueue_batch(
        queue, array_fill(to_jsonb(tenant), array[jobs]),
        case queue when 'f' then array(select coalesce(key, gen_random_uuid()::text) from generate_series(1, jobs)) end,
        job_type => job_type, tags => array['tenant:' || tenant]
    ) as id
$$;

-- Claims jobs into tap.held, and returns their tenants in alphabetical order.
create function tap.claim(queue text, jobs integer default 10, per_key integer default 1, outcomes jsonb default '[]')
returns text language sql as $$
    with claimed as (
        insert into tap.held
        select c.id, c.lease_token, c.payload ->> 0 from pgbaton.report_and_claim(
            outcomes, 'w', jsonb_build_array(jsonb_build_object('queue', queue)), '{}', jobs, key_batch_size => per_key
        ) as c
        where c.kind = 'claimed'
        returning tenant
    )
    select coalesce(string_agg(tenant, '' order by tenant), '') from claimed
$$;

-- Takes a tenant's first jobs out of tap.held, and returns outcomes with these fields.
create function tap.outcomes(name text, fields jsonb default '{}', jobs integer default null)
returns jsonb language sql as $$
    with taken as (
        delete from tap.held where id in (select id from tap.held where tenant = name order by id limit jobs) returning *
    )
    select jsonb_agg(jsonb_build_object('job_id', id, 'lease_token', lease_token) || fields) from taken
$$;

create function tap.report(name text, fields jsonb default '{}', jobs integer default null)
returns bigint language sql as $$ select count(*) from pgbaton.report_and_claim(tap.outcomes(name, fields, jobs)) $$;

-- How long an idle worker is told to wait.
create function tap.wait(queue text) returns interval language sql as $$
    select c.wait from pgbaton.report_and_claim('[]', 'w', jsonb_build_array(jsonb_build_object('queue', queue))) as c
    where c.kind = 'next'
$$;
