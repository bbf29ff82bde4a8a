-- The one place where tests of behaviour touch internal tables: for what no public call shows or does.
-- functions/lib_jobs.sql and scenarios/story.sql include it.

-- One row for each job: where it stands and all that is known of it, so that two moments can be compared.
create or replace view tap.job_now as
with failure as (
    select e.job_id, count(*) as errors
    from pgbaton.job_error as e
    group by e.job_id
)

select
    g.id, 'live' as place, s.position + g.id - s.hi as position, s.state, s.attempt, s.lease_token, s.held_key,
    to_jsonb(s) - '{lo,hi,position}'::text[]
    || jsonb_build_object(
        'key_position', s.key_position + g.id - s.lo, 'report', to_jsonb(r), 'errors', f.errors
    ) as facts
from pgbaton.span as s
cross join lateral generate_series(s.lo, s.hi) as g (id)
left join pgbaton.job_report as r on g.id = r.job_id
left join failure as f on g.id = f.job_id
union all
select
    g.id, 'history' as place, null as position, h.state, h.attempt, null as lease_token, null as held_key,
    to_jsonb(h) - '{lo,hi,first_xid}'::text[] || jsonb_build_object('report', to_jsonb(r), 'errors', f.errors) as facts
from pgbaton.job_history as h
cross join lateral generate_series(h.lo, h.hi) as g (id)
left join pgbaton.job_report as r on g.id = r.job_id
left join failure as f on g.id = f.job_id;

-- What is wrong with the storage as a whole; no row when every job stands in exactly one place.
create or replace view tap.broken as
select 'job ' || j.id || ' stands in ' || count(n.id) || ' places' as what
from pgbaton.job as j
left join tap.job_now as n on j.id = n.id
group by j.id
having count(n.id) <> 1
union all
select 'a place without a job: ' || n.id
from tap.job_now as n
where
    not exists (
        select from pgbaton.job as j
        where j.id = n.id and j.day = (n.facts ->> 'day')::date
    )
union all
select 'job ' || n.id || ' is ready = ' || (n.facts ->> 'ready')
from tap.job_now as n
where
    n.place = 'live'
    and case
        -- What became due meanwhile is made ready by the next claim.
        when (n.facts ->> 'ready')::boolean
            then
                n.state not in ('pending', 'retry', 'unknown_retry')
                or (n.facts ->> 'run_at')::timestamptz > pgbaton._now()
        else n.state in ('pending', 'retry', 'unknown_retry') and n.facts ->> 'run_at' is null
    end;

-- All that a refused call must leave alone, as one value.
create or replace function tap.world()
returns jsonb
language plpgsql volatile
as $$
begin
    return jsonb_build_object(
        'jobs', (select count(*) from pgbaton.job),
        'states', (select md5(string_agg(n::text, ' ' order by n.id, n.place)) from tap.job_now as n),
        'spans', (select count(*) from pgbaton.span),
        'lanes', (select count(*) from pgbaton.lane),
        'dedup', (select md5(string_agg(d::text, ' ' order by d.queue_id, d.dedup_id)) from pgbaton.dedup as d),
        'kv', (select md5(string_agg(k::text, ' ' order by k.key)) from pgbaton.kv as k),
        'queues', (select md5(string_agg(q::text, ' ' order by q.id)) from pgbaton.queue as q),
        'workers', (select md5(string_agg(w::text, ' ' order by w.worker_id)) from pgbaton.worker as w),
        'releases', (select count(*) from pgbaton.baton_release),
        'rewinds', (select count(*) from pgbaton.rewind),
        'paused_keys', (select md5(string_agg(p::text, ' ' order by p.queue_id, p.singleton_key)) from pgbaton.paused_key as p),
        'grants', (select md5(string_agg(g::text, ' ' order by g.queue_id, g.role_name, g.action)) from pgbaton.queue_grant as g),
        'subscriptions', (select md5(string_agg(b::text, ' ' order by b.queue_id, b.topic_pattern)) from pgbaton.subscription as b),
        'schedules', (select md5(string_agg(c::text, ' ' order by c.name)) from pgbaton.schedule as c),
        'sleepers', (select md5(string_agg(a::text, ' ' order by a.id)) from pgbaton.sleeper as a),
        'errors', (select count(*) from pgbaton.job_error),
        'audit', (select count(*) from pgbaton.audit)
    );
end;
$$;

-- The stored jobs, live or not, whatever the role may see.
create or replace view tap.stored_job as
select j.id, q.name as queue, j.singleton_key, j.payload, j.day
from pgbaton.job as j
left join pgbaton.lane as l on j.lane_id = l.id
left join pgbaton.queue as q on l.queue_id = q.id;

-- The token under which the job is out now.
create or replace function tap.token_of(job_id bigint)
returns bigint
language sql volatile security definer
as $$ select s.lease_token from pgbaton.span as s where token_of.job_id between s.lo and s.hi $$;

-- Gives a job that was claimed alone to another worker.
create or replace function tap.set_worker(job_id bigint, worker_id text)
returns void
language sql volatile
as $$
    update pgbaton.span as s set worker_id = set_worker.worker_id where s.lo = set_worker.job_id and s.hi = s.lo
$$;

-- Damages the queue: a live job with a key disappears without passing the key on.
create or replace function tap.lose_job(job_id bigint)
returns void
language sql volatile
as $$ delete from pgbaton.span as s where s.lo = lose_job.job_id $$;

-- Replaces a payload without the checks of enqueue, as an earlier version may have stored it.
create or replace function tap.set_payload(job_id bigint, payload jsonb)
returns void
language sql volatile
as $$ update pgbaton.job as j set payload = set_payload.payload where j.id = set_payload.job_id $$;

-- Gives a job that has reported nothing an error, and leaves it in its span.
create or replace function tap.set_last_error(job_id bigint, message text)
returns void
language sql volatile
as $$
    insert into pgbaton.job_report (job_id, day, last_error)
    select j.id, j.day, set_last_error.message from pgbaton.job as j where j.id = set_last_error.job_id
    on conflict do nothing
$$;

-- As if operators had granted a failed job this many attempts.
create or replace function tap.set_extra_attempts(job_id bigint, attempts integer)
returns void
language sql volatile
as $$
    update pgbaton.span as s set extra_attempts = set_extra_attempts.attempts
    where set_extra_attempts.job_id between s.lo and s.hi
$$;

-- Takes the baton from a pending job, as if it had been released and not yet passed on.
create or replace function tap.take_baton(job_id bigint)
returns void
language sql volatile
as $$ update pgbaton.span as s set state = 'waiting', ready = false, held_key = null where s.lo = take_baton.job_id $$;

-- Makes a queue FIFO without the check for dependency cycles.
create or replace function tap.force_fifo(queue text)
returns void
language sql volatile
as $$
    select pgbaton._enable_key_order(q) from pgbaton.queue as q where q.name = force_fifo.queue;
    update pgbaton.queue as q set policy = 'fifo' where q.name = force_fifo.queue;
$$;

-- Removes the jobs from this id on, whatever their state.
create or replace function tap.erase_jobs(first_id bigint default 0)
returns void
language plpgsql volatile
as $$
begin
    delete from pgbaton.span as s where s.lo >= first_id;
    delete from pgbaton.job as j where j.id >= first_id;
    delete from pgbaton.job_history as h where h.lo >= first_id;
    delete from pgbaton.job_report as r where r.job_id >= first_id;
    delete from pgbaton.job_error as e where e.job_id >= first_id;
    delete from pgbaton.dedup as d where d.job_id >= first_id;
    delete from pgbaton.baton_release as b
    where not exists (select from pgbaton.span as s where s.queue_id = b.queue_id);
end;
$$;

-- Makes the counts of job_totals out of date. It counts again from next_at on.
create or replace function tap.outdate_totals(next_at timestamptz default '-infinity')
returns void
language sql volatile
as $$ update pgbaton.counted_day set counted_at = '-infinity', next_at = outdate_totals.next_at $$;

-- As if the calls of wait_for_jobs so far had been committed.
create or replace function tap.settle_sleepers()
returns void
language sql volatile
as $$ update pgbaton.sleeper set registered_by = '3' $$;

-- The live jobs of a key in their order, in one queue or in all.
create or replace function tap.key_order(key text, queue text default null)
returns table (payload jsonb, state pgbaton.job_state)
language plpgsql volatile
as $$
begin
    return query
    select (select j.payload from pgbaton.job as j where j.id = g.id), s.state
    from pgbaton.span as s
    inner join pgbaton.queue as q on s.queue_id = q.id
    cross join lateral generate_series(s.lo, s.hi) as g (id)
    where s.singleton_key = key_order.key and q.name = coalesce(key_order.queue, q.name)
    order by s.key_position + g.id - s.lo, g.id;
end;
$$;

-- The keys whose starts are remembered for a rate limit.
create or replace function tap.rated_keys()
returns text[]
language sql volatile
as $$ select array(select k.singleton_key from pgbaton.key_start as k order by 1) $$;

-- The queue of each grant, of one role or of all.
create or replace function tap.queues_of_grants(role name default null)
returns text[]
language sql volatile
as $$
    select array(
        select q.name from pgbaton.queue_grant as g
        left join pgbaton.queue as q on g.queue_id = q.id
        where g.role_name = coalesce(queues_of_grants.role, g.role_name) and g.action <> 'none'
        order by 1
    )
$$;

-- The jobs that are gone and have left a report or an error.
create or replace function tap.orphans()
returns setof bigint
language sql volatile
as $$
    select r.job_id from pgbaton.job_report as r
    union
    select e.job_id from pgbaton.job_error as e
    except
    select j.id from pgbaton.job as j
$$;

-- The stored payloads that corrections replaced, including those of jobs that are no longer visible.
create or replace function tap.old_payloads()
returns jsonb
language plpgsql volatile
as $$
begin
    return (select jsonb_agg(c.old_payload order by c.job_id, c.ordinal) from pgbaton.job_correction as c);
end;
$$;

-- What spark_stage holds. is_stored: the payloads are written already, under job_ids.
create or replace function tap.staged_chunks()
returns table (run_id text, attempt uuid, is_stored boolean, has_dependencies boolean, job_ids bigint[])
language sql volatile
as $$
    select
        c.run_id, c.attempt, c.los is not null and c.payloads is null, c.waits is not null,
        array(select generate_series(s.lo, s.hi) from unnest(c.los, c.his) as s (lo, hi))
    from pgbaton.spark_chunk as c
$$;

-- What calls have stored, as text, without the ignored fields and the numbers that differ when a call is repeated.
create or replace function tap.contents(ignored text[] default '{}')
returns table (subject text, content text)
language plpgsql volatile
as $$
begin
    return query
    select r.subject, string_agg((r.fields - ignored)::text, ' ' order by r.place)
    from (
        select 'live', s.lo, to_jsonb(s) - '{lease_token,position,key_position,lo,hi}'::text[] from pgbaton.span as s
        union all
        select 'finished', h.lo, to_jsonb(h) - '{lease_token,lo,hi,first_xid}'::text[] from pgbaton.job_history as h
        union all
        select 'payloads', j.id, to_jsonb(j) - 'id' from pgbaton.job as j
        union all
        select 'reports', p.job_id, to_jsonb(p) - 'job_id' from pgbaton.job_report as p
        union all
        select 'lanes', l.id, to_jsonb(l) - 'id' from pgbaton.lane as l
        union all
        select 'staged', c.chunk_no, to_jsonb(c) - '{los,his,range_los,range_his}'::text[] from pgbaton.spark_chunk as c
        union all
        select 'queues', q.id, to_jsonb(q) - 'id' from pgbaton.queue as q
        union all
        select 'schedules', rank() over (order by d.name), to_jsonb(d) - 'last_job_id' from pgbaton.schedule as d
        union all
        select 'audit', a.id, to_jsonb(a) - 'id' from pgbaton.audit as a
    ) as r (subject, place, fields)
    group by r.subject;
end;
$$;

-- How much is kept of each kind that no public call counts: it must not outlive its queue, job or run.
create or replace view tap.stored as
select
    (select count(*) from pgbaton.setting) as settings,
    (select count(*) from pgbaton.lane) as lanes,
    (select count(*) from pgbaton.dedup) as dedup_ids,
    (select count(*) from pgbaton.job_error) as errors,
    (select count(*) from pgbaton.job_edge) as dependencies,
    (select count(*) from pgbaton.job_wait) as waits,
    (select count(w.blocked_at) from pgbaton.job_wait as w) as blocked_waits,
    (select count(*) from pgbaton.baton_release) as released_batons,
    (select count(*) from pgbaton.key_block) as key_blocks,
    (select count(*) from pgbaton.queue_limit) as limits,
    (select count(*) from pgbaton.permit) as permits,
    (select count(*) from pgbaton.queue_sample) as samples,
    (
        select count(*) from pgbaton.sleeper
        where limited_ids is null or queue_ids is distinct from '{}'
    ) as sleepers,
    (select count(*) from pgbaton.suspect_job) as suspects,
    (select count(*) from pgbaton.lease_failure) as lease_failures,
    (select count(*) from pgbaton.inbox_row) as inbox_rows,
    (select count(*) from pgbaton.enqueue_duplicate) as duplicates,
    (select count(*) from pgbaton.timed_pause) as timed_pauses;

-- Runs one task of run_maintenance on the rows that it finds, and returns its counts. Raises if it fails.
create or replace function tap.run_task(task text) returns jsonb
language plpgsql as $$
declare
    v_result constant jsonb := pgbaton._run_periodic_task(task, pgbaton._now(), '{}', null);
begin
    assert coalesce(v_result -> 'failed', '{}') = '{}', v_result;
    return v_result;
end;
$$;

-- Gives each key that has lost its holder an event, and leaves that to the next claim.
create or replace function tap.restore_key_events() returns void
language sql as $$ select tap.run_task('repair_keys') $$;

-- Leaves a backlog of unprocessed key events in a queue.
create or replace function tap.add_key_events(queue text, events integer) returns void
language sql as $$
    insert into pgbaton.baton_release (queue_id, singleton_key)
    select q.id, n::text
    from pgbaton.queue as q, generate_series(1, events) as n
    where q.name = add_key_events.queue
$$;

-- Stores a completed job for each of these claim times, far faster than running them. The run times repeat.
create or replace function tap.add_history(
    queue text, job_type text, times timestamptz[], runs interval[] default '{1 second}', tags text[] default '{}',
    enqueued_at timestamptz default null
)
returns void
language plpgsql
as $$
declare
    v_id constant bigint := pgbaton.enqueue_job(queue, job_type => job_type, tags => tags);
    v_lane constant pgbaton.lane := (
        select l from pgbaton.lane as l where l.id = (select j.lane_id from pgbaton.job as j where j.id = v_id)
    );
begin
    perform pgbaton.cancel_jobs(job_ids => array[v_id]), pgbaton._erase_jobs(array[v_id]);
    with jobs as materialized (
        select nextval('pgbaton.job_id_seq') as id, t.at, runs[1 + t.n % cardinality(runs)] as run
        from unnest(times) with ordinality as t (at, n)
    ), stored as (
        insert into pgbaton.job (id, created_at, day, lane_id, payload)
        select j.id, coalesce(enqueued_at, j.at), j.at::date, v_lane.id, '{}' from jobs as j
    )
    insert into pgbaton.job_history (lo, hi, claimed_at, finished_at, day, queue_id, lane_id, state, attempt, worker_id)
    select j.id, j.id, j.at, j.at + j.run, j.at::date, v_lane.queue_id, v_lane.id, 'completed', 1, 'w' from jobs as j;
end;
$$;

-- Failed attempts at these times, shared among 50 new jobs whose next attempt is far away.
create or replace function tap.add_errors(queue text, times timestamptz[])
returns void
language plpgsql
as $$
declare
    v_ids constant bigint[] := array(select pgbaton.enqueue_job(queue, delay => '1 year') from generate_series(1, 50));
begin
    insert into pgbaton.job_error (job_id, failed_at, day, attempt, worker_id, message, claimed_at)
    select v_ids[1 + t.n % 50], t.at, t.at::date, 1 + t.n / 50, 'w', 'down', t.at
    from unnest(times) with ordinality as t (at, n);
end;
$$;

create or replace function tap.lost_attempts()
returns bigint
language plpgsql
as $$ begin return (select count(*) from pgbaton.lost_attempt); end $$;

-- The cleanup of Spark's runs and staged rows that maintenance does. Returns how many chunks it dropped.
create or replace function tap.clean_up_runs()
returns bigint
language plpgsql volatile
as $$
declare
    v_before constant bigint := (select count(*) from pgbaton.spark_chunk);
begin
    perform tap.run_task('delete_old_spark_runs'), tap.run_task('delete_old_spark_chunks');
    return v_before - (select count(*) from pgbaton.spark_chunk);
end;
$$;

-- Gives a schedule an expression without the checks for a new one, as an earlier version may have stored it.
create or replace function tap.set_cron(name text, cron text)
returns void
language sql
as $$
    update pgbaton.schedule as s
    set cron = set_cron.cron, next_run_at = pgbaton._cron_next(set_cron.cron, s.time_zone, pgbaton._now())
    where s.name = set_cron.name
$$;

-- Makes the grants look restored from a server on which their roles had the id of this role.
create or replace function tap.move_grants(role regrole)
returns void
language sql volatile
as $$
    update pgbaton.queue_grant set server_id = server_id + 1, role_id = role
$$;
