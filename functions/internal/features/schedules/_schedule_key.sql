-- The key of a schedule's jobs. Where the policy leaves out a key's further jobs, it defaults to the schedule's name,
-- so that schedules without a key do not displace each other.
create or replace function pgbaton._schedule_key(schedule pgbaton.schedule, policy pgbaton.queue_policy)
returns text
language sql immutable parallel safe
as $$
    select coalesce(
        schedule.singleton_key, case when policy in ('short', 'stately', 'exclusive') then schedule.name end
    )
$$;
