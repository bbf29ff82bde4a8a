-- The live jobs that a new job supersedes but cannot replace, because they were claimed: the job with its dedup id and,
-- in a stately queue, those of its key. Null if there are none. taken: the jobs that it does replace, already detached.
create or replace function pgbaton._predecessors(
    queue pgbaton.queue, singleton_key text, known_id bigint, taken pgbaton.span[]
)
returns bigint[]
language plpgsql volatile
as $$
begin
    return (
        select array_agg(c.id order by c.id)
        from (
            select known_id as id where known_id is not null
            union
            select s.lo from only pgbaton.span as s
            where queue.policy = 'stately' and s.queue_id = queue.id
                and s.singleton_key = coalesce(_predecessors.singleton_key, '') and s.slot in (-2, 0)
            union
            -- The predecessors that the earlier jobs were themselves waiting for.
            select p.id
            from (select known_id as id union select t.lo from unnest(taken) as t) as i
            cross join lateral pgbaton._awaited_predecessors(i.id) as p
            offset 0
        ) as c
        where (pgbaton._live_span(c.id)).lo is not null
    );
end;
$$;
