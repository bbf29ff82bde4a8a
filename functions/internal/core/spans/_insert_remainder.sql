-- Inserts what remains of deleted spans after pieces were detached from them: each gap becomes a span. pieces is sorted
-- by lo; whole_los and whole_his give, for each piece, the bounds of the span that it came from.
-- is_one_by_one: see _insert_span_part.
create or replace function pgbaton._insert_remainder(
    pieces pgbaton.span[], whole_los bigint[], whole_his bigint[], is_one_by_one boolean
)
returns void
language plpgsql volatile
as $$
declare
    v_next bigint;  -- the first id of the current span that is not handled yet
begin
    for i in 1 .. cardinality(pieces) loop
        if i = 1 or whole_los[i] <> whole_los[i - 1] then
            v_next := whole_los[i];
        end if;
        if v_next < pieces[i].lo then
            perform pgbaton._insert_span_part(pieces[i], v_next, pieces[i].lo - 1, is_one_by_one);
        end if;
        v_next := pieces[i].hi + 1;
        if (i = cardinality(pieces) or whole_los[i + 1] <> whole_los[i]) and v_next <= whole_his[i] then
            perform pgbaton._insert_span_part(pieces[i], v_next, whole_his[i], is_one_by_one);
        end if;
    end loop;
end;
$$;
