-- Stores detached, unclaimed spans to run at run_at, and returns whether any of them still waits for other jobs.
-- Such a job must have a span of its own. That span stays at infinity, and job_wait keeps run_at for later.
-- Raises 22023 if run_at is not before the deadline of each job.
create or replace function pgbaton._set_span_run_at(spans pgbaton.span[], run_at timestamptz)
returns boolean
language plpgsql volatile
as $$
declare
    v_child_ids bigint[] := array(select s.lo from unnest(spans) as s where pgbaton._waits_for_parents(s.run_at));
    v_children pgbaton.span[];
    v_others pgbaton.span[];
begin
    perform pgbaton._refuse_late_jobs(count(*), min(j.expires_at))
    from unnest(spans) as s
    cross join lateral (
        select k.expires_at from pgbaton.job as k
        where k.id between s.lo and s.hi and k.expires_at <= _set_span_run_at.run_at
        offset 0
    ) as j
    having count(*) > 0;
    if cardinality(v_child_ids) > 0 then
        with updated as (
            update pgbaton.job_wait as w set run_at = _set_span_run_at.run_at
            where w.child_id = any (v_child_ids)
            returning w.child_id
        )
        select coalesce(array_agg(u.child_id), '{}') into v_child_ids from updated as u;
    end if;
    v_children := array(
        select s::pgbaton.span from unnest(spans) as s where (s.lo in (select unnest(v_child_ids))) is true
    );
    v_others := array(select s::pgbaton.span from unnest(spans) as s where s.lo not in (select unnest(v_child_ids)));
    if cardinality(v_children) > 0 then
        perform pgbaton._reschedule_spans(v_children, 'infinity');
    end if;
    if cardinality(v_others) > 0 then
        perform pgbaton._reschedule_spans(v_others, run_at);
    end if;
    return cardinality(v_children) > 0;
end;
$$;
