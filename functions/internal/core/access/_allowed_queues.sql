-- The sorted ids of the queues on which the caller may perform the action; null means all. If both the login role and
-- the current role are restricted, the result is their intersection.
-- While any grant exists, an unrestricted caller that is not a member of the action's pgbaton role gets no queue: it is
-- running inside another role's function, and that role cannot be determined here.
-- Raises PB009 in autovacuum. Must stay inlinable.
create or replace function pgbaton._allowed_queues(action text)
returns integer[]
language sql stable
as $$
    select case when pgbaton._has_grants() then pgbaton._queues_by_grants(action) end
$$;
