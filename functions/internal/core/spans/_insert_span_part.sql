-- Inserts the jobs lo to hi of a deleted span, in their previous state and positions. Any piece of that span can serve
-- as whole.
-- is_one_by_one: inserts one span for each job, so that sessions that finish them concurrently do not wait for each
-- other.
create or replace function pgbaton._insert_span_part(
    whole pgbaton.span, lo bigint, hi bigint, is_one_by_one boolean default false
)
returns void
language plpgsql volatile
as $$
begin
    perform pgbaton._insert_spans(array(
        select pgbaton._span_part(whole, p.lo, p.hi)
        from (
            select _insert_span_part.lo, _insert_span_part.hi where not is_one_by_one
            union all
            select g.id, g.id from generate_series(_insert_span_part.lo, _insert_span_part.hi) as g (id)
            where is_one_by_one
        ) as p
    ));
    if whole.ready and (hi < whole.hi or (is_one_by_one and lo < hi)) then
        -- A span has the position of its last job, so this part lies before the original. The lane's watermark may
        -- already be past it.
        insert into pgbaton.rewind (lane_id, position)
        values (whole.lane_id, whole.position + (case when is_one_by_one then lo else hi end - whole.hi));
    end if;
end;
$$;
