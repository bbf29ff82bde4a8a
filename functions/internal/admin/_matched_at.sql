-- Of jobs that match a filter now, those that also matched at began_at, in the given order. For a job that has changed
-- since, its attempts tell the state, worker and last error that it had then.
-- last_position: the highest position at that time. A job gets a new position with the baton.
create or replace function pgbaton._matched_at(
    job_ids bigint[], filter jsonb, began_at timestamptz, last_position bigint, at timestamptz
)
returns bigint[]
language plpgsql stable
as $$
begin
    return array(
        select i.id
        from unnest(job_ids) with ordinality as i (id, ordinal)
        cross join lateral (select k.created_at from pgbaton.job as k where k.id = i.id offset 0) as j
        cross join lateral (
            select
                s.claimed_at, s.changed_at, s.worker_id,
                s.state = 'pending' and s.held_key is not null and s.position > last_position
                and not pgbaton._is_since(s.run_at, began_at, at) as was_waiting
            from pgbaton.span as s
            where pgbaton._covers(s.lo, s.hi, i.id)
            union all
            select h.claimed_at, h.finished_at, h.worker_id, false from pgbaton.job_history as h
            where pgbaton._covers(h.lo, h.hi, i.id)
            limit 1
        ) as r
        where case
            when pgbaton._is_since(j.created_at, began_at, at) then false
            when r.was_waiting then filter -> 'states' ? 'waiting' and not filter @> '{"holds_key": true}'
            when pgbaton._is_since(r.claimed_at, began_at, at) or pgbaton._is_since(r.changed_at, began_at, at)
                then pgbaton._attempts_matched_at(i.id, r.claimed_at, r.worker_id, filter, began_at)
            else true
        end
        order by i.ordinal
    );
end;
$$;
