-- Adds one validated job. If it replaces an unclaimed job, it inherits that job's position. Otherwise it is added last,
-- as it also is when the replaced job had another key in a queue that is not standard. It waits for its _predecessors.
-- known_id: the earlier job with the same dedup id, if any.
-- Returns the outcome for enqueue_jobs, and a null job_id if the policy refuses the job. Raises PB006.
create or replace function pgbaton._add_or_replace(
    queue pgbaton.queue, request pgbaton.enqueue_request, known_id bigint, expires_at timestamptz default null,
    expires_in interval default null, out job_id bigint, out outcome text
)
language plpgsql volatile
as $$
declare
    v_may_replace constant boolean := request.on_duplicate is not distinct from 'replace';
    v_replaced constant pgbaton.span[] := pgbaton._detach_replaced(
        queue, request.singleton_key, known_id, v_may_replace
    );
    v_inherited pgbaton.span;  -- the replaced job whose position the new one gets
    v_predecessors bigint[];
    v_now timestamptz;
    v_run_at timestamptz;
begin
    if v_replaced is null then
        outcome := format('rejected: the policy %s allows no further job of this key', queue.policy);
        return;
    end if;
    job_id := pgbaton._next_job_id();
    select s.* into v_inherited from unnest(v_replaced) as s
    where queue.policy = 'standard' or s.singleton_key = coalesce(request.singleton_key, '');
    perform pgbaton._archive_replaced(
        array(select s::pgbaton.span from unnest(v_replaced) as s where s.lo is distinct from v_inherited.lo), job_id
    );
    if v_may_replace and (known_id is not null or cardinality(v_replaced) > 0 or queue.policy = 'stately') then
        v_predecessors := pgbaton._predecessors(queue, request.singleton_key, known_id, v_replaced);
    end if;
    outcome := case
        when cardinality(v_replaced) > 0 then 'replaced'
        when v_predecessors is not null and exists (
            select from unnest(v_predecessors) as p (id), pgbaton._live_span(p.id) as s
            where s.state <> 'failed' or s.held_key is not null
        ) then 'behind'
        else 'enqueued'
    end;
    if v_inherited.lo is not null then
        request.after := v_predecessors;
        perform pgbaton._inherit_position(v_inherited, job_id, request, expires_at, expires_in);
        return;
    end if;
    v_now := pgbaton._now();
    v_run_at := coalesce(request.due_at, pgbaton._add_interval(v_now, request.debounce));
    perform pgbaton._add_job(
        job_id, queue, request.lane_id, case when v_predecessors is null then v_run_at else 'infinity' end,
        request.payload, request.singleton_key, request.options,
        pgbaton._expiry_time(expires_at, expires_in, coalesce(request.run_at, nullif(v_run_at, 'infinity')))
    );
    if cardinality(v_replaced) > 0 then  -- under another key, but its wait for a list goes on
        update only pgbaton.span as s
        set changed_at = (
            select min(pgbaton._inherited_list_start(r::pgbaton.span, j.created_at, j.waits_since, v_now))
            from unnest(v_replaced) as r
            cross join lateral (
                select k.created_at, k.waits_since from pgbaton.job as k where k.id = r.lo offset 0
            ) as j
        )
        where s.lo = job_id;
    end if;
    if v_predecessors is not null then
        perform pgbaton._insert_waits(
            queue.id, array[job_id], array[pgbaton._make_wait(v_predecessors, 'supersede', v_run_at)]
        );
    end if;
    -- At the end of another FIFO key, it may be behind one of the children that it has taken over.
    if queue.policy = 'fifo' and cardinality(v_replaced) > 0 and pgbaton._has_dependencies_or_limits() then
        if job_id in (select pgbaton._all_blockers_of(array[job_id])) then
            raise exception using
                errcode = 'PB006',
                message = format('the replacement of job %s would queue behind a job that depends on it', known_id),
                hint = 'That is a dependency cycle. Keep the singleton_key of the job, or cancel its dependents first.';
        end if;
    end if;
end;
$$;
