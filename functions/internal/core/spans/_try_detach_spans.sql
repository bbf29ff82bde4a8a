-- Detaches whole spans that the caller found without a lock, given as parallel arrays. Locks them in id order, and
-- skips those that no longer have one of the tokens. with_recovered: also takes spans whose expired lease was
-- recovered.
-- Returns null, with nothing locked or detached, if a span was split or rewritten while this call waited for it. The
-- caller must then find its spans again.
create or replace function pgbaton._try_detach_spans(
    los bigint[], his bigint[], lease_tokens bigint[], with_recovered boolean
)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_spans pgbaton.span[];
    v_slice pgbaton.span[];
begin
    -- Each table has an index on only one of lo and hi, and searches the other list for each row. So long lists go in
    -- slices, in lock order.
    if cardinality(los) > 500 then
        for v_slice in
            select pgbaton._try_detach_spans(g.los, g.his, g.lease_tokens, with_recovered)
            from (
                select n.slice, array_agg(n.lo) as los, array_agg(n.hi) as his, array_agg(n.token) as lease_tokens
                from (
                    select u.*, (row_number() over (order by u.lo) - 1) / 500 as slice
                    from unnest(los, his, lease_tokens) as u (lo, hi, token)
                ) as n
                group by n.slice
                order by n.slice
                offset 0
            ) as g
        loop
            if v_slice is null then
                raise exception using errcode = 'PB000', message = 'a job moved meanwhile';
            end if;
            v_spans := array_cat(v_spans, v_slice);
        end loop;
        return v_spans;
    end if;

    with locked as materialized (
        -- "is true" keeps the planner from the token index.
        select s.lo, s.hi from pgbaton.span as s
        where s.lo = any (los) and s.hi = any (his) and (s.lease_token = any (lease_tokens)) is true
            and (with_recovered or s.lease_until is not null)
        order by s.lo
        for update
    ), removed as (
        delete from pgbaton.span as s
        where s.lo = any (array(select l.lo from locked as l)) and s.hi = any (array(select l.hi from locked as l))
        returning s.*
    )
    select coalesce(array_agg(r::pgbaton.span), '{}') into v_spans from removed as r;

    -- A missing span has either left its lease or moved to other rows. Waiting for those would break the lock order.
    if cardinality(v_spans) < cardinality(los) then
        perform from unnest(los, his, lease_tokens) as h (lo, hi, lease_token)
        cross join lateral (
            select from pgbaton.span as s
            where pgbaton._overlaps(s.lo, s.hi, h.lo, h.hi) and s.lease_token = h.lease_token
                and (with_recovered or s.lease_until is not null)
            offset 0
        ) as s
        limit 1;
        if found then
            raise exception using errcode = 'PB000', message = 'a job moved meanwhile';
        end if;
    end if;
    return v_spans;
exception when sqlstate 'PB000' then
    return null;
end;
$$;
