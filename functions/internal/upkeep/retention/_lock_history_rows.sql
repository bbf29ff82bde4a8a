-- Locks the history spans that overlap these ranges of ids, in id order, and returns their addresses. Callers delete by
-- address, because a delete by a list of ids could scan a whole index for each id.
-- look_back: how many ids before its range a span may start: 63, or 0 if the ranges are whole spans.
--
-- With stale statistics the planner may prefer an index that has lo in a later column, and read all of it for each
-- range. Only the index on lo gives this order without a sort, hence enable_sort.
create or replace function pgbaton._lock_history_rows(first_ids bigint[], last_ids bigint[], look_back integer)
returns tid[]
language plpgsql volatile
set enable_sort = off
as $$
begin
    return array(
        select f.ctid
        from (select u.first, u.last from unnest(first_ids, last_ids) as u (first, last) order by u.first) as r
        cross join lateral (
            select h.ctid from pgbaton.job_history as h
            where h.lo between r.first - look_back and r.last and h.hi >= r.first
            order by h.lo
            for update
        ) as f
    );
end;
$$;
