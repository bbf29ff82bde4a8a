-- For the supervisor of workers: reads all attempts that failed in a period, and groups those of a queue by cause, as
-- failure_causes does, the most frequent first. retries: how many of them were followed by a retry.
-- cause: the start of the error, with # for each number, UUID and email address, and its codes.
-- job_id: the job of the first attempt.
-- message: the error of that attempt, up to 1,000 characters.
-- stack: its stack trace; only the first 100 rows have one.
--
-- Errors with different codes stay apart, and their cause ends with the codes, as in "HTTP # for order # [503]". A code
-- is a number that follows a word such as status or errno, or always looks like an HTTP status. A number with more than
-- 20 values in the period is taken for an id.
--
-- since: the start of the period.
-- until: its end, which is excluded; null for none.
-- job_type and tags: only the jobs that a worker with this filter claims.
-- May be null: stack.
-- Raises PB001, PB009, 2202E, 22004 or 22023.
create or replace function pgbaton.failed_attempts(
    queue text, since timestamptz, until timestamptz default null, job_type text default null,
    tags text[] default '{}'
)
returns table (cause text, attempts bigint, retries bigint, job_id bigint, message text, stack text)
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
    v_tags constant text[] := pgbaton._normalize_tags(tags);
    -- A number that is named as a code, or one that stands alone.
    v_number constant text := E'(?:\\m|_)(?:status|code|statuscode|errorcode|errno|error|http|signal|sqlstate|ora)'
        || E'[ :=#("''-]{1,4}(\\d\\w{0,9})\\M|(?<![[:word:].:/-])(\\d+)(?![[:word:]-]|[.:]\\d)';
    v_lane_ids integer[];
begin
    perform pgbaton._require_action(v_queue, 'work');
    if since is null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'since is null',
            hint = 'Pass the time from which failed attempts count.';
    end if;
    v_lane_ids := array(
        select l.id from pgbaton.lane as l
        where l.queue_id = v_queue.id and l.tags @> v_tags
            and (failed_attempts.job_type is null or l.job_type = failed_attempts.job_type)
        order by l.id + 0  -- sorted for width_bucket, without a scan of all lanes by id
    );
    return query
    with messages as materialized (
        -- Equal messages are grouped first, so that each is normalized once.
        select
            left(e.message, 1000) as message, count(*) as attempts,
            count(*) filter (where r.last_retry_at >= e.failed_at) as retries, min(e.failed_at) as first_at,
            (array_agg(e.job_id order by e.failed_at, e.job_id))[1] as job_id
        from pgbaton.job_error as e
        -- offset 0 forces an index lookup for each row, whatever the table statistics say.
        cross join lateral (select n.lane_id from pgbaton.job as n where n.id = e.job_id offset 0) as j
        left join lateral (
            select n.last_retry_at from pgbaton.job_report as n where n.job_id = e.job_id offset 0
        ) as r on true
        where e.failed_at >= since and e.failed_at < coalesce(until, 'infinity')
            and v_lane_ids[width_bucket(j.lane_id, v_lane_ids)] = j.lane_id
        group by 1
    ), normalized as materialized (
        select m.*, pgbaton._error_cause(m.message) as cause from messages as m
    ), numbers as (
        select
            m.*, n.place, coalesce(n.parts[1], n.parts[2]) as value,
            n.parts[1] is not null or n.parts[2] ~ '^[345][0-9]{2}$' as is_code,
            dense_rank() over (partition by m.cause, n.place order by n.parts) as variant
        from normalized as m
        left join lateral regexp_matches(left(m.message, 300) collate "C", v_number, 'gi')
            with ordinality as n (parts, place) on true
    ), places as (
        select n.*, bool_and(n.is_code) over w and max(n.variant) over w <= 20 as has_codes
        from numbers as n
        window w as (partition by n.cause, n.place)
    ), coded as (
        select
            p.message, p.attempts, p.retries, p.first_at, p.job_id,
            concat(p.cause, ' [' || string_agg(p.value, ' ' order by p.place) filter (where p.has_codes) || ']')
            as cause
        from places as p
        group by p.message, p.attempts, p.retries, p.first_at, p.job_id, p.cause
    ), causes as (
        select
            m.cause, sum(m.attempts)::bigint as attempts,
            sum(m.retries)::bigint as retries, min(m.first_at) as first_at,
            (array_agg(m.job_id order by m.first_at, m.job_id))[1] as job_id,
            (array_agg(m.message order by m.first_at, m.job_id))[1] as message,
            row_number() over (order by sum(m.attempts) desc, min(m.first_at), min(m.job_id)) as rank
        from coded as m
        group by 1
    )
    select c.cause collate "default", c.attempts, c.retries, c.job_id, c.message, (
        select n.stack from pgbaton.job_error as n
        where c.rank <= 100 and n.job_id = c.job_id and (n.failed_at = c.first_at) is true
        limit 1
    )
    from causes as c
    order by c.rank;
end;
$$;
