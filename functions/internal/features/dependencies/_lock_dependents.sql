-- Locks the spans of these children without waiting, and returns the children that it could lock. Deletes the job_wait
-- rows of children that have already finished.
create or replace function pgbaton._lock_dependents(child_ids bigint[])
returns bigint[]
language plpgsql volatile
as $$
declare
    v_finished bigint[];
    v_locked bigint[];
begin
    with found as materialized (
        select i.id, l.lo, l.hi from unnest(child_ids) as i (id) left join lateral pgbaton._live_span(i.id) as l on true
    ), locked as materialized (
        select s.lo, s.hi from pgbaton.span as s
        where s.lo = any (array(select f.lo from found as f)) and s.hi = any (array(select f.hi from found as f))
        order by s.lo
        for update skip locked
    )
    select
        array_agg(f.id) filter (where f.lo is null),
        array_agg(f.id) filter (where f.id between l.lo and l.hi)
    into v_finished, v_locked
    from found as f
    left join locked as l on l.lo = f.lo;
    if v_finished is not null then
        perform pgbaton._delete_waits(v_finished);
    end if;
    return coalesce(v_locked, '{}');
end;
$$;
