-- Checks and records the parents of the rows of a bulk write. child_ids: the job of each row, or null if it was not
-- enqueued. waits: the result of _parse_dependencies, or null. Raises what _require_row_parents raises, or PB002 for a
-- cycle.
create or replace function pgbaton._add_waits(
    queue_id integer, child_ids bigint[], waits jsonb[], row_nos bigint[] default null
)
returns void
language plpgsql volatile
as $$
declare
    v_days date[];
begin
    if waits is null then
        return;
    end if;
    perform pgbaton._require_row_parents(waits, row_nos, child_ids);
    perform pgbaton._refuse_cycle(u.child_id, p.id::bigint)
    from unnest(child_ids, waits) as u (child_id, wait), jsonb_array_elements_text(u.wait -> 'after') as p (id)
    where p.id::bigint >= u.child_id and (p.id::bigint in (select unnest(child_ids))) is true;
    v_days := array(
        select case when u.child_id is not null and u.wait is not null then (
            select s.day from pgbaton.span as s where pgbaton._covers(s.lo, s.hi, u.child_id)
        ) end
        from unnest(child_ids, waits) with ordinality as u (child_id, wait, ordinal)
        order by u.ordinal
    );
    perform pgbaton._insert_dependencies(queue_id, child_ids, v_days, waits, '{}');
end;
$$;
