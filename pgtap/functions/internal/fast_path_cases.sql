-- The cases of fast_paths.pg.
-- is_fast: whether the path saves a call of its general function. If not, it must leave the case to that.
create table tap.cases (path text, name text, is_fast boolean, call text, set_up text, primary key (path, name));

insert into tap.cases
select
    'enqueue_job' as path, name, is_fast,
    format('select pgbaton.enqueue_job(%L, ''"new"''%s) as id', queue, arguments) as call, set_up
from (
    values
        ('a standard queue', true, 'plain', '', ''),
        ('a key in a standard queue', true, 'plain', ', 100, ''k''', ''),
        ('a limited queue', true, 'limited', '', ''),
        ('a paused queue', true, 'plain', '', $$select pgbaton.pause_queue('plain')$$),
        ('an idle worker', true, 'plain', '', $$select pgbaton.wait_for_jobs('idle', '{plain}')$$),
        ('a new key', true, 'fifo', ', 100, ''k''', $$select pgbaton.wait_for_jobs('idle', '{fifo}')$$),
        ('a running key', true, 'fifo', ', 100, ''c''', $$select pgbaton.wait_for_jobs('idle', '{fifo}')$$),
        ('a key with a backlog', true, 'fifo', ', 100, ''a''', ''),
        ('a key that has ended', true, 'fifo', ', 100, ''c''', $$select tap.report('c1')$$),
        ('a key whose job will be retried', true, 'fifo', ', 100, ''c''', $$select tap.report('c1:failed')$$),
        ('a paused key', true, 'fifo', ', 100, ''k''', $$select pgbaton.pause_key('fifo', 'k')$$),
        ('a tenant', true, 'tenants', ', 100, ''k''', ''),
        ('a new lane', false, 'plain', ', 7', ''),
        ('another policy', false, 'single', ', 100, ''m''', ''),
        ('no key', false, 'fifo', '', ''),
        ('no queue', false, 'missing', '', '')
) as c (name, is_fast, queue, arguments, set_up);

insert into tap.cases
select
    path, name, is_fast, format('select * from pgbaton.claim_job_batch(''v'', %s)', arguments) as call,
    $$select pgbaton.enqueue_batch('plain', '{"\"x1\"", "\"x2\"", "\"x3\""}');
    select pgbaton.enqueue_job('spans', '"y1"'), tap.fill('fifo', 'v', 2), tap.fill('fifo', 'w', 1);
    $$ || set_up as set_up
from (
    values
        ('_claim_first', 'the front of a span', true, $$'{plain}', batch_size => 1$$, ''),
        ('_claim_first', 'a whole span', true, $$'{spans}', batch_size => 1, lease => '7 s'$$, ''),
        (
            '_claim_first', 'a job with options', true, $$'{spans}', '{o}', batch_size => 1$$,
            $$select pgbaton.enqueue_job('spans', '"o"', 9, 'k', 'o', '{t}', max_attempts => 8, headers => '{"a": "b"}')$$
        ),
        (
            '_claim_first', 'two lanes', false, $$'{plain}', batch_size => 1$$,
            $$select pgbaton.enqueue_job('plain', '"urgent"', 200)$$
        ),
        ('_claim_first', 'a job that came back', false, $$'{plain}', batch_size => 1$$, $$select tap.report('p2:released')$$),
        ('_claim_first', 'a tag that no job has', false, $$'{plain}', tags => '{t}', batch_size => 1$$, ''),
        ('_claim_first', 'a paused queue', false, $$'{plain}', batch_size => 1$$, $$select pgbaton.pause_queue('plain')$$),
        ('_claim_first', 'a full queue', false, $$'{limited}', batch_size => 1$$, ''),
        ('_pick_from_one_lane', 'the front of a span', true, $$'{plain}', batch_size => 2$$, ''),
        ('_pick_from_one_lane', 'a whole span', true, $$'{plain}', batch_size => 3$$, ''),
        (
            '_pick_from_one_lane', 'several spans', true, $$'{plain}', batch_size => 5$$,
            $$select pgbaton.enqueue_job('plain', to_jsonb('x' || n)) from generate_series(4, 6) as n$$
        ),
        ('_pick_from_one_lane', 'an empty lane', true, $$'{plain}'$$, $$select tap.claim('plain')$$),
        (
            '_pick_from_one_lane', 'two lanes', false, $$'{plain}', batch_size => 2$$,
            $$select pgbaton.enqueue_job('plain', '"urgent"', 200)$$
        ),
        ('_pick_from_lanes', 'all keys', true, $$'{fifo}'$$, ''),
        ('_pick_from_lanes', 'the first key', true, $$'{fifo}', batch_size => 1$$, ''),
        ('_pick_from_lanes', 'several queues', false, 'null, batch_size => 6', ''),
        ('_pick_from_lanes', 'a paused key', true, $$'{fifo}'$$, $$select pgbaton.pause_key('fifo', 'v')$$),
        ('_pick_from_lanes', 'a job that came back', true, $$'{fifo}'$$, $$select tap.report('b1:released')$$),
        ('_pick_from_lanes', 'recovered jobs', false, $$'{fifo}', batch_size => 3$$, $$select pgbaton.mark_worker_unresponsive('w')$$),
        ('_queues_to_claim', 'a standard queue', true, $$'{plain}'$$, ''),
        ('_queues_to_claim', 'a FIFO queue', true, $$'{fifo}'$$, ''),
        ('_queues_to_claim', 'a limit', true, $$'{limited}'$$, $$select tap.report('l1')$$),
        ('_queues_to_claim', 'a paused queue', true, $$'{plain}'$$, $$select pgbaton.pause_queue('plain')$$),
        ('_queues_to_claim', 'no queue', false, $$'{missing}'$$, '')
) as c (path, name, is_fast, arguments, set_up);

create table tap.set_ups (name text primary key, set_up text);
insert into tap.set_ups values
    ('', ''),
    ('cancelled', $$select pgbaton.cancel_jobs(job_ids => pg_temp.ids('p1 p2 p3 b1 d2'))$$),
    ('completed', $$select tap.report('p1 p2 p3 b1 d1')$$),
    ('recovered', $$select tap.advance('1 h'), pgbaton.recover_stale_jobs()$$),
    ('with idle workers', $$select pgbaton.wait_for_jobs(q, array[q]) from unnest('{fifo,limited,single}'::text[]) as q$$),
    ('with a child', $$select pgbaton.enqueue_job('spans', '"child"', after => pg_temp.ids('p1 b1')), tap.claim('spans')$$),
    ('of a paused key', $$select pgbaton.pause_key('fifo', 'b')$$),
    ('before a delayed job', $$select pgbaton.reschedule_job('fifo', tap.id('b2'), pgbaton._now() + '1 h')$$);

-- tokens: the jobs whose tokens are passed. Only report_and_claim takes more than one.
insert into tap.cases
select
    c.path, concat_ws(' ', c.call, c.jobs, 'under the token of', c.tokens, nullif(c.set_up, '')) as name, c.is_fast,
    format(
        case c.call
            when 'complete_job' then 'select pgbaton.complete_job((%L::bigint[])[1], null, (%L::bigint[])[1])'
            when 'a result' then 'select pgbaton.complete_job((%L::bigint[])[1], ''7'', (%L::bigint[])[1])'
            when 'no token' then 'select pgbaton.complete_job((%L::bigint[])[1], ''7'')'
            when 'results' then 'select * from pgbaton.complete_jobs(%1$L, (%2$L::bigint[])[1], %1$L)'
            when 'completed_results' then 'select * from pgbaton.report_and_claim(completed_ids => %1$L, completed_tokens => %2$L, completed_results => %1$L)'
            when 'fail_job' then 'select pgbaton.fail_job((%L::bigint[])[1], ''no'', (%L::bigint[])[1], true, ''1 s'')'
            when 'completed_ids' then 'select * from pgbaton.report_and_claim(completed_ids => %L, completed_tokens => %L)'
            else 'select * from pgbaton.' || c.call || '(%L, (%L::bigint[])[1])'
        end,
        pg_temp.ids(c.jobs), pg_temp.tokens(c.tokens)
    ) as call,
    s.set_up
from (
    values
        ('_complete_one_job', true, 'complete_job', 'p1', 'p1', ''),
        ('_complete_one_job', true, 'complete_job', 'p4', 'p4', ''),
        ('_complete_one_job', true, 'complete_job', 'a1', 'a1', ''),
        ('_complete_one_job', true, 'complete_job', 'g1', 'g1', ''),
        ('_complete_one_job', true, 'complete_job', 't1', 't1', ''),
        ('_complete_one_job', true, 'complete_job', 'm1', 'm1', 'with idle workers'),
        ('_complete_one_job', true, 'complete_job', 'l1', 'l1', 'with idle workers'),
        ('_complete_one_job', true, 'complete_job', 'p1', 'p1', 'cancelled'),
        ('_complete_one_job', true, 'complete_job', 'p1', 'p1', 'with a child'),
        ('_complete_one_job', true, 'a result', 'p1', 'p1', ''),
        ('_complete_one_job', true, 'a result', 'a1', 'a1', ''),
        ('_complete_one_job', true, 'results', 'm1', 'm1', ''),
        ('_complete_one_job', false, 'complete_job', 'p2', 'p2', ''),
        ('_complete_one_job', false, 'complete_job', 'p1', 'p1', 'completed'),
        ('_complete_one_job', false, 'complete_job', 'p1', 'p1', 'recovered'),
        ('_complete_one_job', false, 'complete_job', 'p1', 'stale', ''),
        ('_complete_one_job', false, 'complete_job', 'p4', 'p1', ''),
        ('_complete_one_job', false, 'complete_job', 'm1', 'p1', ''),
        ('_complete_one_job', false, 'complete_job', 'a2', 'a1', ''),
        ('_complete_one_job', false, 'complete_job', 'none', 'p1', ''),
        ('_complete_whole_spans', true, 'complete_jobs', 'p1 p2 p3', 'p1', ''),
        ('_complete_whole_spans', true, 'complete_jobs', 's3 s1', 's1', ''),
        ('_complete_whole_spans', true, 'complete_jobs', 'a1 b1 c1', 'a1', ''),
        ('_complete_whole_spans', true, 'complete_jobs', 'g1 h1', 'g1', ''),
        ('_complete_whole_spans', true, 'complete_jobs', 'm1 n1', 'm1', 'with idle workers'),
        ('_complete_whole_spans', true, 'complete_jobs', 'l1 l2', 'l1', 'with idle workers'),
        ('_complete_whole_spans', true, 'complete_jobs', 'p1 p2 p3', 'p1', 'cancelled'),
        ('_complete_whole_spans', true, 'complete_jobs', 'p1 p2 p3', 'p1', 'with a child'),
        ('_complete_whole_spans', true, 'results', 'p1 p2 p3', 'p1', ''),
        ('_complete_whole_spans', false, 'results', 'p4 s1 none s3', 's1', ''),
        ('_complete_whole_spans', false, 'complete_jobs', 'p1 p2', 'p1', ''),
        ('_complete_whole_spans', false, 'complete_jobs', 'p1 p1 p3', 'p1', ''),
        ('_complete_whole_spans', false, 'complete_jobs', 's1 s1 s2', 's1', ''),
        ('_complete_whole_spans', false, 'complete_jobs', 's1 p4 none', 's1', ''),
        ('_complete_whole_spans', false, 'complete_jobs', 'p1 p2 p3', 'p1', 'completed'),
        ('_complete_whole_spans', false, 'complete_jobs', 'p1 p2 p3', 'p1', 'recovered'),
        ('_complete_whole_spans', false, 'complete_jobs', 'p1 p2 p3', 'stale', ''),
        ('_complete_whole_spans', false, 'complete_jobs', 's3 s1', 'p1', ''),
        ('_complete_whole_spans', false, 'complete_jobs', 'm1 n1', 'p1', ''),
        ('_complete_fifo', true, 'complete_jobs', 'b1 d1', 'b1', 'with idle workers'),
        ('_complete_fifo', true, 'complete_jobs', 'a1 c1', 'a1', 'with idle workers'),
        ('_complete_fifo', true, 'complete_jobs', 't1 u1', 't1', ''),
        ('_complete_fifo', true, 'complete_jobs', 'b1 d1', 'b1', 'cancelled'),
        ('_complete_fifo', true, 'complete_jobs', 'b1 d1', 'b1', 'of a paused key'),
        ('_complete_fifo', true, 'complete_jobs', 'b1 d1', 'b1', 'before a delayed job'),
        ('_complete_fifo', true, 'complete_jobs', 'b1 b1 e1 b2', 'b1', ''),
        ('_complete_fifo', true, 'completed_ids', 'e1 b1', 'e1 b1', 'with a child'),
        ('_complete_fifo', true, 'results', 'd1 b1', 'b1', ''),
        ('_complete_fifo', true, 'completed_results', 'e1 b1', 'e1 b1', ''),
        ('_complete_fifo', false, 'complete_jobs', 'g1 h1', 'g1', ''),
        ('_complete_fifo', false, 'complete_jobs', 'b1 d1', 'b1', 'completed'),
        ('_complete_fifo', false, 'complete_jobs', 'b1 d1', 'b1', 'recovered'),
        ('_complete_fifo', false, 'complete_jobs', 'b1 d1', 'stale', ''),
        ('_complete_fifo', false, 'completed_ids', 'e1 b1', 'b1 e1', ''),
        ('_complete_by_tokens', true, 'completed_ids', 'p4 p3 p2 p1 s2', 'p4 p3 p2 p1 s2', ''),
        ('_complete_by_tokens', true, 'completed_ids', 'e1 b1', 'e1 b1', 'with idle workers'),
        ('_complete_by_tokens', true, 'completed_ids', 'l1 l2', 'l1 l2', 'with idle workers'),
        ('_complete_by_tokens', true, 'completed_ids', 'p1 p2 p3', 'p1 p2 p3', 'cancelled'),
        ('_complete_by_tokens', true, 'completed_ids', 'p1 p2 p3 b1', 'p1 p2 p3 b1', 'with a child'),
        ('_complete_by_tokens', true, 'completed_ids', 'p4 p2 m1 a1 none', 'p4 p2 m1 a1 a1', ''),
        ('_complete_by_tokens', true, 'completed_ids', 's1 s2 s3', 's1 stale s3', ''),
        ('_complete_by_tokens', true, 'completed_ids', 'p1 p2', 'p1 p2', ''),
        ('_complete_by_tokens', true, 'completed_ids', 'p1 p3 s1', 'p1 p3 stale', ''),
        ('_complete_by_tokens', true, 'completed_ids', 'p1 p3', 'p1 p3', 'cancelled'),
        ('_complete_by_tokens', true, 'completed_ids', 'p1 p3', 'p1 p3', 'with a child'),
        ('_complete_by_tokens', true, 'completed_ids', 'l1', 'l1', 'with idle workers'),
        ('_complete_by_tokens', true, 'completed_results', 'p3 p4 p1', 'p3 p4 p1', ''),
        ('_complete_by_tokens', true, 'completed_results', 'p4 p2 m1 a1 none', 'p4 p2 m1 a1 a1', ''),
        ('_complete_by_tokens', false, 'completed_ids', 'p1 p2 p3', 'p1 stale p3', ''),
        ('_complete_by_tokens', false, 'completed_ids', 'p1 p2 p3', 'stale stale stale', ''),
        ('_complete_by_tokens', false, 'completed_ids', 'p4 s1', 's1 p4', ''),
        ('_complete_by_tokens', false, 'completed_ids', 'p4 p4', 'p4 p4', ''),
        ('_complete_by_tokens', false, 'completed_ids', 'p4 p4', 'stale p4', ''),
        ('_complete_by_tokens', false, 'completed_ids', 'p1 p3 s1', 'p1 stale stale', ''),
        ('_complete_by_tokens', false, 'completed_ids', 'p2 p3', 'p2 p3', ''),
        ('_complete_by_tokens', false, 'completed_ids', 'p1 p2 p3', 'p1 p2 p3', 'completed'),
        ('_complete_by_tokens', false, 'completed_ids', 'p1 p2 p3', 'p1 p2 p3', 'recovered'),
        ('_detach_first', true, 'fail_job', 'p1', 'p1', ''),
        ('_detach_first', true, 'fail_job', 'b1', 'b1', ''),
        ('_detach_first', true, 'fail_job', 'p1', 'p1', 'recovered'),
        ('_detach_first', true, 'no token', 'p1', 'p1', 'cancelled'),
        ('_detach_first', true, 'no token', 'p4', 'p4', ''),
        ('_detach_first', true, 'release_jobs', 'p1', 'p1', ''),
        ('_detach_first', true, 'extend_leases', 'm1', 'm1', ''),
        ('_detach_first', false, 'fail_job', 'p2', 'p2', ''),
        ('_detach_first', false, 'fail_job', 'p1', 'p1', 'cancelled'),
        ('_detach_first', false, 'fail_job', 'p1', 'p1', 'completed'),
        ('_detach_first', false, 'fail_job', 'p1', 'stale', ''),
        ('_detach_first', false, 'a result', 'b1', 'e1', ''),
        ('_detach_first', false, 'extend_leases', 'p1', 'p1', 'recovered')
) as c (path, is_fast, call, jobs, tokens, set_up)
left join tap.set_ups as s on c.set_up = s.name;

select pgbaton.create_queue('shared');
select pgbaton.set_fifo_mode('shared', false);
select pgbaton.set_tenant_mode('shared');
select pgbaton.create_queue('few');
select pgbaton.set_fifo_mode('few', false);
select pgbaton.set_queue_limits('few', 2);

-- An idle worker's claim: the announced one if it asks for that, and the general one unless it may then sleep.
create function pg_temp.idle_claim(is_announced boolean, size integer)
returns table (payload jsonb, attempt integer, lease_until timestamptz, is_exclusive boolean)
language plpgsql as $$
declare
    v_wanted constant jsonb := '[{"queue": "plain"}, {"queue": "fifo"}, {"queue": "shared"}, {"queue": "few"}]';
begin
    if is_announced then
        perform pgbaton.wait_for_subscriptions('v', v_wanted, take_turns => true, filter_id => 1);
        return query
        select c.payload, c.attempt, c.lease_until, c.is_exclusive
        from pgbaton.claim_announced('v', 1, '{}', size) as c where c.kind = 'claimed';
    end if;
    if not found then
        return query
        select c.payload, c.attempt, c.lease_until, c.is_exclusive
        from pgbaton.report_and_claim('[]', 'v', v_wanted, batch_size => size, max_wait => '30 s') as c
        where c.kind = 'claimed';
    end if;
    delete from pgbaton.sleeper;  -- only the announced claim keeps the row as it is
end;
$$;

insert into tap.cases
select
    c.path, c.name || case when a.is_announced then ', announced' else '' end as name,
    case when a.is_announced then c.is_fast_announced else c.is_fast end as is_fast,
    format('select * from pg_temp.idle_claim(%L, 4) order by payload', a.is_announced) as call,
    format($$
        %s;
        select pgbaton.enqueue_job(
            split_part(j, ':', 1), to_jsonb('new ' || n), singleton_key => 'new ' || n,
            job_type => split_part(j, ':', 3),
            tags => case when j like 'shared%%' then array['tenant:' || split_part(j, ':', 2)] else '{}' end
        ) from string_to_table(%L, ' ') with ordinality as t (j, n)
    $$, 'select ' || c.limits, c.jobs) as set_up
from (
    values
        ('_claim_all', 'two queues', true, true, 'plain fifo', ''),
        ('_claim_all', 'as many jobs as slots', true, true, 'plain fifo plain fifo', ''),
        ('_claim_all', 'more jobs than slots', false, false, 'plain fifo plain fifo plain', ''),
        ('_claim_all', 'tenants', true, true, 'shared:a shared:b shared:a:t', ''),
        ('_claim_all', 'tenants and others', true, true, 'shared:a plain', ''),
        ('_claim_all', 'a queue within its limit', true, true, 'few few', ''),
        ('_claim_all', 'a queue over its limit', false, false, 'few few few', ''),
        (
            '_claim_all', 'a queue within its rate', true, true, 'few few',
            $$pgbaton.set_queue_limits('few', rate_count => 2, rate_interval => '1 s')$$
        ),
        (
            '_claim_all', 'a tenant within its limit', true, true, 'shared:a shared:a:t',
            $$pgbaton.set_tenant_limits('shared', null, 2)$$
        ),
        (
            '_claim_all', 'a tenant over its limit', false, false, 'shared:a shared:a shared:b',
            $$pgbaton.set_tenant_limits('shared', null, 1)$$
        ),
        ('_claim_all', 'a paused tenant', false, false, 'shared:a shared:b', $$pgbaton.pause_tenant('shared', 'a', '1 h')$$),
        ('_end_emptied_turns', 'no limit', true, true, 'shared:a shared:b', ''),
        (
            '_end_emptied_turns', 'a limit', true, true, 'shared:a shared:b',
            $$pgbaton.set_tenant_limits('shared', null, 1)$$
        ),
        (
            '_end_emptied_turns', 'a rate', true, true, 'shared:a shared:a',
            $$pgbaton.set_tenant_limits('shared', null, null, 2, '1 s')$$
        )
) as c (path, name, is_fast, is_fast_announced, jobs, limits)
cross join (values (false), (true)) as a (is_announced);
