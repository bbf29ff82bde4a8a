-- The number of jobs that wait in a key, from at most max_spans spans (null for all). A result of max_spans or more is
-- a lower bound.
create or replace function pgbaton._waiting_count(queue_id integer, singleton_key text, max_spans integer)
returns bigint
language plpgsql stable
as $$
begin
    return (
        select coalesce(sum(w.jobs), 0)
        from (
            select s.hi - s.lo + 1 as jobs from only pgbaton.span as s
            where s.queue_id = _waiting_count.queue_id and s.singleton_key = _waiting_count.singleton_key
                and s.state = 'waiting'
            limit max_spans
        ) as w
    );
end;
$$;
