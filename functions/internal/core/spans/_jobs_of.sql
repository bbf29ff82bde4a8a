-- The jobs of these spans, each with its span and queue. is_spent: the job cannot be retried if this attempt fails.
create or replace function pgbaton._jobs_of(spans pgbaton.span[])
returns table (
    job_id bigint, payload jsonb, options pgbaton.job_options,
    queue pgbaton.queue, span pgbaton.span, is_spent boolean
)
language plpgsql stable
as $$
begin
    return query
    select
        j.id, j.payload, j.options, q, s::pgbaton.span,
        coalesce(s.attempt >= pgbaton._max_attempts(j.options, q.max_attempts, s.extra_attempts), false)
            or (s.policy = 'stately' and exists (
                -- A stately key allows one job in retry, so a second one fails permanently.
                select from only pgbaton.span as r
                where r.queue_id = s.queue_id and r.singleton_key = s.singleton_key and r.slot = -2 and r.lo <> s.lo
                offset 0
            ))
    from unnest(spans) as s
    cross join lateral (
        select k.id, k.payload, k.options
        from pgbaton.job as k
        where k.id between s.lo and s.hi
        order by k.id
        offset 0
    ) as j
    inner join pgbaton.queue as q on q.id = s.queue_id;
end;
$$;
