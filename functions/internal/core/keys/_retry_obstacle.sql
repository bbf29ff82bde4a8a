-- The id of the job that prevents the retry of a failed job under the policy stately or exclusive, or null.
create or replace function pgbaton._retry_obstacle(span pgbaton.span)
returns bigint
language plpgsql volatile
as $$
begin
    return (
        select s.lo from only pgbaton.span as s
        where span.policy in ('stately', 'exclusive') and s.queue_id = span.queue_id
            and s.singleton_key = span.singleton_key and s.slot = case when span.policy = 'exclusive' then 0 else -2 end
    );
end;
$$;
