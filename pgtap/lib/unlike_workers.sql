-- Workers that are named after the job type that they take. The clock is stopped. Needs fixtures.sql.
select tap.set_now('2030-01-01 00:00+00');
create table tap.running (worker text, id bigint, lease_token bigint);

-- Enqueues jobs with a key each, whose payload is their type.
create function tap.add(
    queue text, job_type text, jobs integer default 1, priority integer default 100, tenant text default 'acme'
)
returns bigint language sql as $$
    select min(id) from pgbaton.enqueue_batch(
        queue, array_fill(to_jsonb(job_type), array[jobs]),
        array(select gen_random_uuid()::text from generate_series(1, jobs)),
        job_type => job_type, priority => priority, tags => array['tenant:' || tenant]
    ) as id
$$;

-- "mail 2" takes mail too, and "import+chore" both types.
create function tap.subscriptions(worker text) returns jsonb language sql as $$
    select jsonb_agg(jsonb_build_object('job_type', t)) from unnest(string_to_array(split_part(worker, ' ', 1), '+')) as t
$$;

-- Completes that many of a worker's jobs and claims in the same call. Returns the types of the claimed jobs.
create function tap.work(worker text, finished integer default 0, jobs integer default 10, tags text[] default '{}')
returns text language plpgsql as $$
declare
    v_ids bigint[];
    v_tokens bigint[];
    v_types text;
begin
    with done as (
        delete from tap.running
        where id in (select r.id from tap.running as r where r.worker = work.worker order by r.id limit finished)
        returning *
    )
    select array_agg(d.id), array_agg(d.lease_token) into v_ids, v_tokens from done as d;
    with claimed as (
        select c.* from pgbaton.report_and_claim(
            '[]', worker, tap.subscriptions(worker), tags, jobs, completed_ids => v_ids, completed_tokens => v_tokens
        ) as c
        where c.kind = 'claimed'
    ), stored as (
        insert into tap.running select work.worker, c.id, c.lease_token from claimed as c
    )
    select coalesce(string_agg(c.job_type, ' ' order by c.job_type), '') into v_types from claimed as c;
    return v_types;
end;
$$;

-- Registers a worker as idle for as long as it is allowed to sleep, and returns that time.
create function tap.idle(worker text, tags text[] default '{}') returns interval language sql as $$
    select pgbaton.wait_for_subscriptions(worker, tap.subscriptions(worker), tags, take_turns => true);
    select tap.settle_sleepers();
    select wait from pgbaton.wait_for_subscriptions(worker, tap.subscriptions(worker), tags, take_turns => true);
$$;

-- Replaces the queue q and all workers. scope says whose max_running it is: that of the queue, of a queue with
-- tenants, or of each tenant.
create function tap.begin_with(policy pgbaton.queue_policy, scope text, max_running integer default 2)
returns void language plpgsql as $$
begin
    perform pgbaton.unregister_worker(w.worker_id) from pgbaton.list_workers() as w;
    perform pgbaton.drop_queue(q.queue, force => true) from pgbaton.list_queues() as q;
    delete from tap.running;
    perform tap.advance('2 hours');
    perform pgbaton.create_queue('q', policy, lease => '1 hour');
    if scope <> 'queue' then
        perform pgbaton.set_tenant_mode('q');
    end if;
    perform tap.take_labels('q');
    if scope = 'tenant' then
        perform pgbaton.set_tenant_limits('q', max_running => max_running, reset => '{all}');
    else
        perform pgbaton.set_queue_limits('q', max_running => max_running, reset => '{all}');
    end if;
end;
$$;
