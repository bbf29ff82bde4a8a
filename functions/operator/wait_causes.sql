-- The causes that why_not_running names, as rows, the immediate reason first. If the job waits for a parent or the
-- holder of its key (blocker_id), the causes of that job follow, for up to 10 such steps, and then those further on
-- that need an operator. job_id and queue are those of the job that a row concerns. headline and advice are for people,
-- and their wording may change.
-- kind: the cause, such as key, dependency, failed or "paused queue"; later versions may add kinds.
-- since: when it began, if known.
-- until: when it ends, if known.
-- error: the job's last error or, for a snooze, its message. action: the function that helps, if any.
-- arguments: its named arguments, where null stands for a value that you choose. alternatives: an array of other
-- objects with an action and arguments.
-- It reads up to 10,000 of the jobs that it waits for. Nothing is revealed about queues that you were not granted.
-- Raises PB002 or 22004.
create or replace function pgbaton.wait_causes(job_id bigint)
returns setof pgbaton.wait_cause
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_causes pgbaton.cause[] := array(select c from pgbaton._causes_of_job(job_id) as c);
    v_first constant pgbaton.cause := v_causes[1];
    v_seen bigint[] := array[job_id];
    v_next bigint := v_first.blocker_id;
    v_more pgbaton.cause[];
    v_told jsonb;
begin
    while v_next <> all (v_seen) and cardinality(v_seen) <= 10 loop
        exit when (pgbaton._live_span(v_next)).lo is null;
        begin
            v_more := array(select c from pgbaton._causes_of_job(v_next) as c);
        exception when sqlstate 'PB002' then  -- the caller may not operate it, or it was deleted between the reads
            exit;
        end;
        v_causes := v_causes || v_more;
        v_seen := v_seen || v_next;
        v_next := (v_more[1]).blocker_id;
    end loop;
    -- A worker's pause ends by itself, so it must not hide that of an operator.
    select coalesce(jsonb_agg(a.action), '[]') into v_told
    from unnest(v_causes) as c cross join lateral jsonb_array_elements(c.actions) as a (action)
    where c.kind <> 'queue pause';
    v_causes := v_causes || array(select c from pgbaton._causes_upstream(job_id, v_told) as c);
    return query
    select
        d.kind, d.job_id, coalesce(d.queue, v_first.queue), d.blocker_id, d.since, d.until, d.headline,
        coalesce(d.error, (
            select r.last_error from pgbaton.job_report as r where d.kind = 'failed' and r.job_id = d.job_id
        )),
        d.advice, d.actions -> 0 ->> 'action', d.actions -> 0 -> 'arguments', coalesce(d.actions - 0, '[]')
    from (
        -- Several of the jobs can share a cause, such as a limit of their queue.
        select distinct on (c.queue, c.headline) c.* from unnest(v_causes) with ordinality as c
        order by c.queue, c.headline, c.ordinality
    ) as d
    order by d.ordinality;
end;
$$;
