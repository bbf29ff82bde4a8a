-- Of jobs that match a filter now, those that also matched at began_at, in the given order. A job is left out only if
-- what is stored shows that it did not.
-- last_position: the highest position at that time. A job gets a new position with the baton, among other occasions.
create or replace function pgbaton._matched_at(
    job_ids bigint[], filter jsonb, began_at timestamptz, last_position bigint, at timestamptz
)
returns bigint[]
language plpgsql stable
as $$
declare
    v_matches_waiting constant boolean := filter -> 'states' ? 'waiting' and not filter @> '{"holds_key": true}';
begin
    return array(
        select i.id
        from unnest(job_ids) with ordinality as i (id, ordinal)
        cross join lateral (select k.created_at from pgbaton.job as k where k.id = i.id offset 0) as j
        cross join lateral (
            select
                s.queue_id, s.claimed_at, pgbaton._attempt_ended_at(s.state, s.claimed_at, s.changed_at) as changed_at,
                s.worker_id, s.extra_attempts, s.held_key, s.position, false as is_given_up, s.attempt
            from (
                -- Most jobs here have a span of their own, which saves passing those of the 63 jobs before.
                select n.* from only pgbaton.span as n where n.lo = i.id
                union all
                select n.* from pgbaton.span as n where pgbaton._covers(n.lo, n.hi, i.id)
            ) as s
            union all
            select
                h.queue_id, h.claimed_at, h.finished_at, h.worker_id, h.extra_attempts, null, null,
                h.state = 'failed', h.attempt
            from pgbaton.job_history as h
            where pgbaton._covers(h.lo, h.hi, i.id)
            limit 1
        ) as r
        where case
            when pgbaton._is_since(j.created_at, began_at, at) then false
            when not v_matches_waiting and r.held_key is not null and r.position > last_position
                and pgbaton._key_advanced_since(r.queue_id, r.held_key, i.id, began_at, at) then false
            when not (pgbaton._is_since(r.claimed_at, began_at, at) or pgbaton._is_since(r.changed_at, began_at, at))
                then true
            when (filter ->> 'min_attempts')::integer > least(
                r.attempt - (pgbaton._is_since(r.claimed_at, began_at, at) is true)::integer, (
                    select min(e.attempt) - 1 from pgbaton.job_error as e
                    where filter ? 'min_attempts' and e.job_id = i.id and pgbaton._is_since(e.claimed_at, began_at, at)
                )
            ) then false
            when filter @> '{"lost_lease": true}' and not exists (
                select from pgbaton.lost_attempt as a
                where a.job_id = i.id and not pgbaton._is_since(a.lost_at, began_at, at)
                offset 0
            ) then false
            -- It was a dead letter then, unless it also failed later.
            when r.is_given_up then filter -> 'states' ? 'failed' and not exists (
                select from pgbaton.job_error as e
                where e.job_id = i.id and pgbaton._is_since(e.failed_at, began_at, at)
                offset 0
            )
            -- A snoozed attempt leaves no record, so the job may have been waiting for a retry with any error.
            when r.extra_attempts is not null and pgbaton._is_since(r.claimed_at, began_at, at)
                and filter -> 'states' ? 'retry' and not filter ?| '{ended_after,ended_before}' then true
            else pgbaton._attempts_matched_at(i.id, r.claimed_at, r.worker_id, filter, began_at)
        end
        order by i.ordinal
    );
end;
$$;
