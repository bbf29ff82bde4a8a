-- Records the dependencies of the job at this ordinal of an enqueue_jobs call, resolving after_ordinals through
-- outcomes. own_ids: jobs that this call enqueued, which cannot have finished. Raises PB002, PB006 or 40001.
create or replace function pgbaton._add_dependencies(
    request pgbaton.enqueue_request, ordinal integer, outcomes pgbaton.enqueue_outcome[], own_ids bigint[] default '{}'
)
returns void
language plpgsql volatile
as $$
declare
    v_refused integer;
    v_parent_ids bigint[];
begin
    select
        array_agg(p.id order by p.no), min(p.ordinal) filter (where p.id is null)
    into v_parent_ids, v_refused
    from (
        select u.id, min(u.no) as no, min(u.ordinal) as ordinal
        from (
            select a.id, a.no, null as ordinal from unnest(request.after) with ordinality as a (id, no)
            union all
            select (outcomes[n.ordinal]).job_id, coalesce(cardinality(request.after), 0) + n.no, n.ordinal
            from unnest(request.after_ordinals) with ordinality as n (ordinal, no)
        ) as u
        group by u.id
    ) as p;
    if v_refused is not null then
        raise exception using
            errcode = 'PB006',
            message = format(
                'job %s waits for job %s of the same call, which was %s', ordinal, v_refused,
                (outcomes[v_refused]).outcome
            ),
            hint = 'Nothing was enqueued. Omit both jobs, or wait until the key is free.';
    end if;
    -- A dedup id can outlive its job.
    perform pgbaton._require_parents(request.after || array(
        select (outcomes[n.ordinal]).job_id from unnest(request.after_ordinals) as n (ordinal)
        where (outcomes[n.ordinal]).outcome = 'duplicate'
    ));
    perform pgbaton._add_edges(
        (outcomes[ordinal]).job_id, v_parent_ids, request.on_failed, request.run_at, own_ids
    );
    if request.dedup_id is not null then
        perform pgbaton._refuse_inherited_cycle(array[(outcomes[ordinal]).job_id]);
    end if;
end;
$$;
