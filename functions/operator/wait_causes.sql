-- Why a job is not running: a row for each cause, the immediate reason first. If the job waits for a parent or the
-- holder of its key (blocker_id), the causes of that job follow, for up to 10 such steps, and then up to 20 further on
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
    v_causes pgbaton.wait_cause[] := array(select c from pgbaton._own_causes(job_id, 'operate') as c);
    v_seen bigint[] := array[job_id];
    v_next bigint := (v_causes[1]).blocker_id;
    v_more pgbaton.wait_cause[];
begin
    while v_next <> all (v_seen) and cardinality(v_seen) <= 10 loop
        exit when (pgbaton._live_span(v_next)).lo is null;
        begin
            v_more := array(select c from pgbaton._own_causes(v_next, 'operate') as c);
        exception when sqlstate 'PB002' then  -- the caller may not operate it, or it was deleted between the reads
            exit;
        end;
        v_causes := v_causes || v_more;
        v_seen := v_seen || v_next;
        v_next := (v_more[1]).blocker_id;
    end loop;
    v_causes := v_causes || array(select c from pgbaton._upstream_causes(job_id, (v_causes[1]).queue, v_causes) as c);
    return query
    select (v_causes[d.place]).*
    from (
        -- Several of the jobs can share a cause, such as a limit of their queue.
        select min(c.ordinality)::integer as place from unnest(v_causes) with ordinality as c
        group by c.queue, c.headline
    ) as d
    order by d.place;
end;
$$;
