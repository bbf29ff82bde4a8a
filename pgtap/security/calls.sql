-- One call of every public function, put together from the catalog. Wants lib/fixtures.sql. Used by role.sql, hostile_session.pg and
-- injection.pg. A new public function fails them all until it stands in public_api.toml, and its arguments have a sample.

-- Who may call what. Trigger functions run by themselves and are not called here.
create temporary table who_may as
select e.value ->> 'role' as who, e.key as name from jsonb_each(:'public_api') as e where e.value ? 'role'
union all
select e.value ->> 'also', e.key from jsonb_each(:'public_api') as e where e.value ? 'also';

-- Something for each call to work on.
select pgbaton.create_queue('q', max_attempts => 3, lease => '1 hour', retry_backoff => false);
select pgbaton.create_queue('empty');
select pgbaton.create_queue('shared'), pgbaton.set_tenant_mode('shared');
select pgbaton.create_fifo_queue('f', max_attempts => 1, lease => '1 hour');
create temporary table id as
select name, pgbaton.enqueue_job('q', to_jsonb(name), tags => array[name], dedup_id => name) as id
from unnest('{active,cancelling,failed,completed}'::text[]) as name;
select count(*) from pgbaton.claim_job_batch('w', '{q}') \gset
create temporary table token as select (pgbaton.get_job(id)).lease_token as token from id where name = 'active';
select pgbaton.fail_job(id, 'no', token, false) from id, token where name = 'failed';
select pgbaton.complete_job(id, lease_token => token) from id, token where name = 'completed';
select pgbaton.cancel_jobs(job_ids => array[id]) from id where name = 'cancelling';
insert into id select 'scheduled', pgbaton.enqueue_job('q', run_at => '2100-01-01');
insert into id select 'held', pgbaton.enqueue_job('q', after => array[id]) from id where name = 'active';
select pgbaton.enqueue_job('f', singleton_key => 'k', keys_if_undelivered => '[["k"]]') as f1 \gset
select pgbaton.enqueue_job('f', singleton_key => 'k') as f2 \gset
select pgbaton.fail_job(id, 'no', lease_token) from pgbaton.claim_job_batch('w', '{f}');
select pgbaton.subscribe('q', 'news');
select pgbaton.create_schedule('s', 'q', '* * * * *');
select pgbaton.spark_begin('run', 1);

-- What an argument is called with: of several rows the first that fits the function. Only those without a default are needed.
create temporary table sample (functions text, argument text, value text);
insert into sample
select format('^%s$', e.key), a.key, a.value from jsonb_each(:'public_api') as e, jsonb_each_text(e.value -> 'arguments') as a;
insert into sample values
('', 'queue', 'q'), ('', 'singleton_key', 'k'), ('', 'reason', 'because'), ('', 'job_id', '<active>'), ('', 'priority', '100'),
('', 'job_ids', '{<active>}'), ('', 'lease_token', '<token>'), ('', 'worker_id', 'w'),
('', 'payload', '{}'), ('', 'payloads', '{1,2}'), ('', 'jobs', '[{}]'), ('', 'topic', 'news'), ('', 'topic_pattern', 'news.#'),
('', 'dedup_id', 'active'), ('', 'error_message', 'no'), ('', 'error_messages', '{no}'), ('', 'was_executing', 'true'),
('', 'enabled', 'true'), ('', 'tenant', 'acme'), ('', 'duration', '1 minute'), ('', 'role', 'pgbaton_worker'), ('', 'action', 'work'),
('', 'filter', '{"queue": "q"}'), ('', 'name', 's'),
('', 'cron', '0 1 * * *'), ('', 'ttl', '1 day'), ('', 'key', '{k}'), ('', 'prefix', '{}'), ('', 'after', '{}'), ('', 'until', '{}'),
('', 'run_id', 'run'), ('', 'parts', '1'), ('', 'part', '0'), ('', 'chunk_no', '1'), ('', 'attempt', '5a0f2c1e-0000-4000-8000-000000000001'),
('', 'token', 'sixteen characters'), ('', 'attempts', '{}'), ('', 'expected', '0');

create temporary table public_function as
select p.oid, p.proname::text as name
from pg_proc as p
where p.pronamespace = 'pgbaton'::regnamespace and p.proname !~ '^_' and p.prorettype <> 'trigger'::regtype;

create temporary table argument as
select
    f.oid, f.name as function, a.name as argument, a.type::regtype as type, a.ordinal <= p.pronargs - p.pronargdefaults as is_needed,
    (
        select s.value from sample as s where f.name ~ s.functions and s.argument = a.name limit 1
    ) as value
from public_function as f
inner join pg_proc as p using (oid)
cross join lateral unnest(p.proargtypes::oid[], p.proargnames[1:p.pronargs]) with ordinality as a (type, name, ordinal);
update argument set value = replace(value, '<' || name || '>', id.id::text) from id where value ~ ('<' || name || '>');
update argument set is_needed = true, value = '5' where argument = 'max_running';  -- a call must name a limit
update argument set is_needed = true where function = 'failure_causes' and argument = 'state';  -- the default needs an operator
update argument set value = replace(value, '<token>', token::text) from token where value ~ '<token>';

-- The call: all arguments that it needs, one of them perhaps with another value than its sample.
create function pg_temp.call(called oid, instead text default null, value text default null) returns text
language sql stable as $$
    select format(
        'select * from pgbaton.%I(%s)',
        (select f.name from public_function as f where f.oid = called),
        coalesce(string_agg(
            format('%I => %L', a.argument, case when a.argument = instead then call.value else a.value end), ', ' order by a.argument
        ), '')
    )
    from argument as a
    where a.oid = called and (a.is_needed or a.argument = instead)
$$;
