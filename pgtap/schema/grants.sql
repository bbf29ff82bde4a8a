-- grant_queue, action by action. Wants the variable action, after "begin" and the plan. Gives 15 assertions.
-- The role tap_narrow may do everything but this action on the queues theirs and theirs_fifo, and this action on mine only. Every
-- public function stands in public_api.toml, with the action it needs and what comes of it on jobs of theirs.
\ir ../lib/fixtures.sql
\ir ../functions/lib_jobs.sql
\ir ../scenarios/story.sql
select tap.set_now('2030-01-01 00:00+00');
select pgbaton.run_maintenance() is not null as done \gset
select pgbaton.create_queue('theirs', max_attempts => 3, lease => '1 hour');
select pgbaton.create_fifo_queue('theirs_fifo', max_attempts => 3, lease => '1 hour');
select pgbaton.create_queue('mine', max_attempts => 3, lease => '1 hour');
select pgbaton.enqueue_job('theirs', to_jsonb(name), tags => '{x}', dedup_id => name, keys_if_undelivered => '[["secret"]]')
from unnest('{active,active2,cancelling,retry,failed,completed,unknown_stopped}'::text[]) as name;
select story.claim('theirs', 'their worker');
select story.fail('retry', retry_in => '1 day'), story.fail('failed', false), story.complete('completed'), pgbaton.mark_job_unknown_stopped(story.id('unknown_stopped'));
select pgbaton.cancel_jobs(job_ids => array[story.id('cancelling')]);
select pgbaton.enqueue_job('theirs', '"pending"', tags => '{x}');
select story.enqueue(name, 'theirs_fifo', left(name, 1)) from unnest('{a1,a2,b1,b2,p1}'::text[]) as name;
select pgbaton.pause_key('theirs_fifo', 'p');
select story.claim('theirs_fifo', 'their worker');
select story.fail('a1', false);
select pgbaton.subscribe('theirs', 'news');
select pgbaton.create_schedule('their schedule', 'theirs', '0 0 1 1 *');
select pgbaton.enqueue_job('theirs', '"held"', after => array[story.id('failed')]);
select story.enqueue('own', 'mine');
select story.enqueue('own2', 'mine');
select tap.advance('1 minute');

create role tap_narrow;
create role tap_free;
grant pgbaton_operator to tap_narrow, tap_free;
create role tap_member;
grant tap_narrow to tap_member;
select pgbaton.grant_queue('tap_narrow', 'mine', :'action');
select pgbaton.grant_queue('tap_narrow', q, a)
from unnest('{theirs,theirs_fifo}'::text[]) as q, unnest('{enqueue,work,operate,monitor}'::text[]) as a where a <> :'action';

-- Words: <name> is the id of that job, {name} its token.
create temporary table call as
select e.key as name, coalesce(r.action, e.value ->> 'action') as action, r.call as statement, r.gives as becomes
from jsonb_each(:'public_api') as e
left join jsonb_to_recordset(e.value -> 'restricted') as r (call text, gives text, action text) on true
where e.value ->> 'action' = 'none' or e.value ->> 'action' in ('enqueue', 'work', 'operate', 'monitor') and r.call is not null and r.gives is not null;

-- All that belongs to them.
create function pg_temp.theirs() returns jsonb
language sql security definer as $$
    select jsonb_build_object(
        'spans', (select md5(string_agg(s::text, ' ' order by s.lo)) from pgbaton.span as s where s.queue_id in (select id from pgbaton.queue where name ~ '^theirs')),
        'history', (select md5(string_agg(h::text, ' ' order by h.lo)) from pgbaton.job_history as h),
        'reports', (select md5(string_agg(r::text, ' ' order by r.job_id)) from pgbaton.job_report as r where r.job_id <> story.id('own')),
        'jobs', (select count(*) from pgbaton.job), 'queues', (select md5(string_agg(q::text, ' ' order by q.id)) from pgbaton.queue as q),
        'keys', (select count(*) from pgbaton.paused_key), 'subscriptions', (select count(*) from pgbaton.subscription),
        'schedules', (select md5(string_agg(c::text, ' ' order by c.name)) from pgbaton.schedule as c), 'kv', (select count(*) from pgbaton.kv),
        'grants', (select count(*) from pgbaton.queue_grant)
    )
$$;
-- What a call gives a role: its SQLSTATE, or its rows as text; undone afterwards.
create function pg_temp.outcome(role name, statement text) returns text
language plpgsql as $$
declare
    v_before constant jsonb := pg_temp.theirs();
    v_text text := statement;
    v_job record;
    v_outcome text;
begin
    for v_job in select j.payload #>> '{}' as name, j.id from pgbaton.job as j where jsonb_typeof(j.payload) = 'string' loop
        v_text := replace(replace(v_text, '<' || v_job.name || '>', v_job.id::text), '{' || v_job.name || '}', coalesce(story.token(v_job.name), 0)::text);
    end loop;
    execute format('set local role %I', role);
    begin
        execute format('select coalesce(string_agg(x::text, '' '' order by x::text), '''') from %s as x', v_text) into v_outcome;
    exception
        when others then v_outcome := sqlstate;
    end;
    reset role;
    raise exception using errcode = 'TAP01', message = v_outcome || case when pg_temp.theirs() <> v_before then ', and something of theirs has changed' else '' end;
exception
    when sqlstate 'TAP01' then return sqlerrm;
end;
$$;
-- A scalar function gives its value, as a row of one would.
create temporary table answer as
select c.*, case when o.outcome ~ '^\(.*\)' or o.outcome ~ '^[0-9A-Z]{5}' or o.outcome = '' then o.outcome else '(' || o.outcome || ')' end as outcome, o.outcome as raw
from call as c, lateral (select pg_temp.outcome('tap_narrow', c.statement) as outcome) as o
where c.action = :'action';

select is_empty(
    $$select p.proname from pg_proc as p where p.pronamespace = 'pgbaton'::regnamespace and p.proname !~ '^_' except select name from call$$,
    'public_api.toml has the action of every public function, and restricted calls unless that is none'
);
select is_empty(
    $$select c.relname from pg_class as c where c.relnamespace = 'pgbaton'::regnamespace and c.relkind = 'v' and c.relname not in ('enqueue_inbox', 'spark_inbox')
      and c.relacl is not null except select name from call$$,
    'and every view'
);
select is_empty(
    'select name, statement, becomes, outcome from answer where outcome not like becomes',
    'a role without the grant is refused, or gets nothing of theirs, and changes nothing'
);
select is_empty(
    $$select name, statement, pg_temp.outcome('tap_member', statement), raw from answer where pg_temp.outcome('tap_member', statement) <> raw$$,
    'a member of the role is narrowed like it'
);
select is_empty(
    $$select name, statement from answer where pg_temp.outcome('tap_free', statement) like 'PB009%'$$, 'a role without any grant is not narrowed'
);
select pgbaton.grant_queue(session_user::name, 'mine', :'action');
select is_empty(
    $$select name, statement from answer where pg_temp.outcome(session_user::name, statement) like 'PB009%'$$, 'a superuser is not narrowed, whatever was granted to it'
);
select pgbaton.unrestrict_role(session_user::name);
-- The other actions on theirs are granted: they pass.
create temporary table other_call (name text, action text, statement text);
insert into other_call values
('enqueue_job', 'enqueue', $$pgbaton.enqueue_job('theirs')$$), ('claim_job_batch', 'work', $$pgbaton.claim_job_batch('w', '{theirs}')$$),
('complete_job', 'work', $$pgbaton.complete_job(<active>, null, {active})$$), ('skip_job', 'operate', $$pgbaton.skip_job('theirs', <failed>)$$),
('get_job', 'monitor', $$pgbaton.get_job(<active>)$$);
select is_empty(
    format($$select name, pg_temp.outcome('tap_narrow', statement) from other_call where action <> %L and pg_temp.outcome('tap_narrow', statement) ~ '^[0-9A-Z]{5}(,|$)'$$, :'action'),
    'what is granted on a queue is allowed there'
);
select ok((select count(*) > 5 from answer), 'calls were tried');
select is(pg_temp.outcome('tap_narrow', $$(select granted_queues from pgbaton.granted_queues('$$ || :'action' || $$'))$$), '(mine)', 'granted_queues names the queues of the action');

-- Granted, it is allowed; taken back, it is not.
select pgbaton.grant_queue('tap_narrow', q, :'action') from unnest('{theirs,theirs_fifo}'::text[]) as q;
select is_empty(
    $$select name, statement from answer
      where name not in ('grant_queue', 'revoke_queue', 'unrestrict_role', 'pause_schedule', 'run_schedule', 'drop_schedule')
      and name not in ('repair_sequences', 'subscribe') and pg_temp.outcome('tap_narrow', statement) like 'PB009%'$$,
    'granted on these queues, none of it is PB009, but for what needs all queues'
);
select is(pgbaton.revoke_queue('tap_narrow', 'theirs', :'action'), true, 'revoke_queue says that there was a grant');
select is(pgbaton.revoke_queue('tap_narrow', 'theirs', :'action'), false, 'or that there was none');
select is_empty(
    $$select name, statement, becomes from answer where statement ~ '''theirs''' and becomes = 'PB009' and pg_temp.outcome('tap_narrow', statement) <> 'PB009'$$,
    'and then it is refused again'
);
select is(
    (select count(*)::integer from pgbaton.audit where action in ('grant_queue', 'revoke_queue', 'unrestrict_role')), 12, 'grants are audited'
);
-- Upkeep is for all queues, whoever runs it.
select tap.set_now('2031-01-01 00:00+00');
set local role tap_narrow;
select pgbaton.run_maintenance() as done \gset
reset role;
select results_eq(
    format('select last_run_at is not null, %L from pgbaton.list_schedules()', :'done'), $$values (true, '{}')$$,
    'a narrowed role that runs maintenance runs the schedules of all queues, and is not told what was done'
);
