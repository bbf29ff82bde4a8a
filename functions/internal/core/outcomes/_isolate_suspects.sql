-- Records that the jobs of these detached spans lost their lease. Those that lost one before are divided into ten
-- cohorts for each worker, so every further crash narrows down its cause. One whose next loss would be its last
-- gets a cohort of its own. Returns the spans, split so that each isolated job has its own.
create or replace function pgbaton._isolate_suspects(spans pgbaton.span[])
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_to_split bigint[];
    v_spans pgbaton.span[] := '{}';
    v_span pgbaton.span;
begin
    with lost as (
        select
            j.job_id, (j.span).lo, (j.span).hi, (j.span).worker_id, (j.span).queue_id,
            pgbaton._max_attempts(j.options, (j.queue).max_attempts, (j.span).extra_attempts)
                = (j.span).attempt + 1 as has_one_attempt,
            exists (select from pgbaton.suspect_job as s where s.job_id = j.job_id offset 0) as was_lost_before
        from pgbaton._jobs_of(spans) as j
    ), isolated as (
        select
            l.job_id, l.lo, l.hi, l.worker_id, case
                when l.has_one_attempt or pgbaton._reaches_max_lost_leases(l.job_id, l.queue_id, 1) then l.job_id
            end as alone,
            ntile(10) over (partition by l.worker_id order by l.job_id) as tenth
        from lost as l
        where l.was_lost_before
    ), cohorts as materialized (
        select nextval('pgbaton.cohort_seq') as cohort, array_agg(i.job_id) as job_ids
        from isolated as i
        group by i.worker_id, i.tenth, i.alone
    ), noted as (
        insert into pgbaton.suspect_job (job_id, cohort)
        select unnest(c.job_ids), c.cohort from cohorts as c
        union all
        select l.job_id, null from lost as l where not l.was_lost_before
        on conflict on constraint suspect_job_pkey do update
        set cohort = excluded.cohort, worker_id = null, wait_until = null
    )
    select array_agg(distinct i.lo order by i.lo) into v_to_split from isolated as i where i.lo < i.hi;
    if v_to_split is null then
        return spans;
    end if;

    foreach v_span in array spans loop
        if v_to_split[width_bucket(v_span.lo, v_to_split)] is distinct from v_span.lo then
            v_spans := array_append(v_spans, v_span);
            continue;
        end if;
        for v_offset in 0 .. v_span.hi - v_span.lo loop
            v_spans := array_append(v_spans, pgbaton._span_part(v_span, v_span.lo + v_offset, v_span.lo + v_offset));
        end loop;
    end loop;
    return v_spans;
end;
$$;
