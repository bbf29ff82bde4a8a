-- The _job_holds of a job by name, and the distinct causes of those that _cause_hold explains. sequels: the same
-- causes, worded to follow another one.
create or replace function pgbaton._causes_held(
    job pgbaton.job_info, queue pgbaton.queue, span pgbaton.span,
    out holds text[], out causes pgbaton.cause[], out sequels pgbaton.cause[]
)
language plpgsql volatile
as $$
declare
    v_hold record;
    v_cause pgbaton.cause;
begin
    holds := '{}';
    causes := '{}';
    sequels := '{}';
    for v_hold in
        select h.hold, c.cause, c.clause, c.concerns_workers
        from pgbaton._job_holds(job.id, span, pgbaton._now()) as h
        cross join lateral pgbaton._cause_hold(job, queue, h.hold, h.since, h.until) as c
        where span.lo is not null
    loop
        holds := holds || v_hold.hold;
        v_cause := v_hold.cause;
        continue when v_cause.sentence is null or v_cause.sentence in (select c.sentence from unnest(causes) as c);
        causes := causes || v_cause;
        v_cause.sentence := case
            when not v_hold.concerns_workers then coalesce('Also, ' || v_hold.clause, v_cause.sentence)
            when cardinality(causes) > 1
                then 'Other workers use the starts that the limit allows, because ' || v_hold.clause
        end;
        sequels := sequels || v_cause;
    end loop;
end;
$$;
