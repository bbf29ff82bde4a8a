-- For each replacing request that has any, the live jobs that it supersedes but cannot replace, because they were
-- claimed: the job with its dedup id and, in a stately queue, those of its key. is_behind: one of them is in its way.
-- queued_ids, known_ids: from _plan_round. taken_ids: those of them that are replaced, and already detached.
create or replace function pgbaton._find_predecessors(
    queue pgbaton.queue, requests pgbaton.enqueue_request[], queued_ids bigint[], known_ids bigint[], taken_ids bigint[]
)
returns table (no integer, job_ids bigint[], is_behind boolean)
language plpgsql volatile
as $$
begin
    return query
    select r.no::integer, array_agg(distinct c.id order by c.id), bool_or(s.state <> 'failed' or s.held_key is not null)
    from (
        select n.ordinality as no, n.singleton_key, known_ids[n.ordinality] as known_id,
            queued_ids[n.ordinality] as queued_id
        from unnest(requests) with ordinality as n
        where n.on_duplicate = 'replace'
    ) as r
    cross join lateral (
        select r.known_id as id where r.known_id <> all (taken_ids) and r.known_id is not null
        union all
        select k.lo from only pgbaton.span as k
        where queue.policy = 'stately' and k.queue_id = queue.id
            and k.singleton_key = coalesce(r.singleton_key, '') and k.slot in (-2, 0)
        union all
        -- The predecessors that the earlier jobs were themselves waiting for.
        select p.id from (values (r.known_id), (r.queued_id)) as i (id)
        cross join lateral pgbaton._awaited_predecessors(i.id) as p
        offset 0
    ) as c
    cross join lateral (
        select k.state, k.held_key from pgbaton.span as k where pgbaton._covers(k.lo, k.hi, c.id) offset 0
    ) as s
    group by r.no;
end;
$$;
