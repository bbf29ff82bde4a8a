-- Inserts what remains of deleted spans after pieces were detached from them: each gap becomes a span, in its previous
-- state and positions. pieces is sorted by lo; whole_los and whole_his give, for each piece, the bounds of the span
-- that it came from.
-- is_one_by_one: inserts one span for each job, so that sessions that finish them concurrently do not wait for each
-- other.
create or replace function pgbaton._insert_remainder(
    pieces pgbaton.span[], whole_los bigint[], whole_his bigint[], is_one_by_one boolean
)
returns void
language plpgsql volatile
as $$
declare
    v_next bigint;  -- the first id of the current span that is not handled yet
    v_owners pgbaton.span[];  -- for each gap, a piece of its span
    v_los bigint[];
    v_his bigint[];
    v_parts pgbaton.span[];
    v_has_ready boolean;
begin
    for i in 1 .. cardinality(pieces) loop
        if i = 1 or whole_los[i] <> whole_los[i - 1] then
            v_next := whole_los[i];
        end if;
        if v_next < pieces[i].lo then
            v_owners := array_append(v_owners, pieces[i]);
            v_los := array_append(v_los, v_next);
            v_his := array_append(v_his, pieces[i].lo - 1);
        end if;
        v_next := pieces[i].hi + 1;
        if (i = cardinality(pieces) or whole_los[i + 1] <> whole_los[i]) and v_next <= whole_his[i] then
            v_owners := array_append(v_owners, pieces[i]);
            v_los := array_append(v_los, v_next);
            v_his := array_append(v_his, whole_his[i]);
        end if;
    end loop;
    select
        array_agg(pgbaton._span_part(g.whole, p.lo, case when is_one_by_one then p.lo else g.hi end)),
        bool_or((g.whole).ready)
    into v_parts, v_has_ready
    from (select unnest(v_owners) as whole, unnest(v_los) as lo, unnest(v_his) as hi) as g
    cross join lateral generate_series(g.lo, case when is_one_by_one then g.hi else g.lo end) as p (lo);
    perform pgbaton._insert_spans(v_parts);
    if v_has_ready then
        -- A span has the position of its last job, so its other parts lie before the original. The lane's watermark may
        -- already be past them.
        insert into pgbaton.rewind (lane_id, position)
        select p.lane_id, min(p.position) from unnest(v_parts) as p
        where p.ready and p.hi not in (select unnest(whole_his))
        group by p.lane_id;
    end if;
end;
$$;
