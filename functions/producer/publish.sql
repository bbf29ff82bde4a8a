-- Enqueues a job in each queue that is subscribed to the topic and returns their ids, if any. It runs in your
-- transaction, so each subscription gets its jobs in commit order.
-- topic: dot-separated words, such as order.paid; up to 255 bytes.
-- singleton_key: the name of the queue by default, so that a FIFO queue keeps all its deliveries in order. A standard
-- queue takes that default, but refuses a key that you pass, unless its keys are labels. A short, stately or exclusive
-- queue needs a key.
-- The other parameters are as in enqueue_job.
--
-- The caller must be allowed to enqueue into every subscribed queue. A queue whose policy allows no further job of the
-- key gets no job, and the id of its existing job is returned.
-- Raises PB003 (a queue would ignore the key or tenant), PB005, PB009, PB010, PB011, 2202E, 22004 or 22023; then no
-- queue gets a job.
create or replace function pgbaton.publish(
    topic text,
    payload jsonb,
    singleton_key text default null,
    priority integer default 100,
    job_type text default '',
    tags text[] default '{}',
    run_at timestamptz default null,
    delay interval default null,
    headers jsonb default null,
    expires_at timestamptz default null,
    expires_in interval default null
)
returns setof bigint
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('enqueue');
    v_name text;
    v_id integer;
    v_queue pgbaton.queue;
    v_request pgbaton.enqueue_request;
begin
    perform pgbaton._check_topic(topic, false);
    perform pgbaton._check_payload(payload);
    perform pgbaton._check_headers(headers), pgbaton._check_deadline(expires_at, expires_in);
    -- In the order of queue ids, so that two publishers cannot deadlock.
    for v_id, v_name in
        select q.id, q.name
        from pgbaton.queue as q
        where q.id in (
            select s.queue_id from pgbaton.subscription as s
            where '.' || topic ~ pgbaton._topic_regex(s.topic_pattern)
        )
        order by q.id
    loop
        if v_id <> all (v_allowed) then
            -- The caller may not learn the queue's name.
            raise exception using
                errcode = 'PB009',
                message = format('role %s may not enqueue into every queue that has this topic', pgbaton._actor()),
                hint = 'Ask an unrestricted operator to look up the subscribers with pgbaton.list_subscriptions(), and '
                    'to grant enqueue on each.';
        end if;
        v_queue := pgbaton._lock_queue_shared(v_name);
        if singleton_key is null and v_queue.policy in ('short', 'stately', 'exclusive') then
            raise exception using
                errcode = 'PB005',
                message = format('the %s queue "%s" would merge all events without a key', v_queue.policy, v_name),
                hint = 'Pass a singleton_key. That queue keeps one job for the events of each key.';
        end if;
        v_request := null;
        v_request.payload := payload;
        v_request.priority := priority;
        v_request.job_type := job_type;
        v_request.tags := tags;
        v_request.run_at := run_at;
        v_request.delay := delay;
        v_request.headers := headers;
        v_request.on_duplicate := 'skip';
        v_request.on_failed := 'wait';
        -- The default key asks for no order, so it is not refused. It is stored all the same, so that set_fifo_mode
        -- orders the jobs that wait.
        v_request.singleton_key := coalesce(singleton_key, case when v_queue.policy <> 'standard' then v_name end);
        v_request := pgbaton._check_request(v_queue, v_request, ordinal => null);
        v_request.singleton_key := coalesce(singleton_key, v_name);
        return next pgbaton._add_request(
            v_queue, v_request, pgbaton._next_job_id(), pgbaton._expiry_time(expires_at, expires_in, v_request.run_at)
        );
    end loop;
end;
$$;
