-- The next ranges of jobs that a search examines, from the source that its _search_kind selects. Returns up to most
-- ranges, and fewer only at the end.
create or replace function pgbaton._next_ranges(
    kind text, place pgbaton.search_place, bounds pgbaton.search_bounds, most integer, oldest_first boolean,
    filter jsonb, queue_ids integer[]
)
returns setof pgbaton.job_range
language plpgsql stable
as $$
declare
    v_states constant text[] := array(select jsonb_array_elements_text(nullif(filter -> 'states', 'null')));
    v_finished_states constant text[] := array[
        'completed', 'stopped', 'unscheduled', 'unknown_stopped', 'given_up', 'expired'
    ];
    v_start constant bigint := case
        when oldest_first then greatest(place.id, bounds.first_id - 1) else least(place.id, bounds.last_id + 1)
    end;
begin
    if kind = 'ids' then
        return query select r.* from pgbaton._ranges_of_ids(
            array(select i.id::bigint from jsonb_array_elements_text(filter -> 'ids') as i (id)), v_start, most,
            oldest_first
        ) as r
        where r.lo <= coalesce(bounds.last_id, r.lo);
    elsif kind = 'failed' then
        return query select r.* from pgbaton._ranges_failed(queue_ids, place.at, place.id, most, oldest_first) as r;
    elsif kind = 'leased' then
        -- Reads all leased spans.
        return query select r.*
        from (
            select
                case when oldest_first then greatest(s.lo, v_start + 1) else s.lo end as lo,
                case when oldest_first then s.hi else least(s.hi, v_start - 1) end,
                s.day, s.queue_id, s.lane_id, s.state, true, s.worker_id, s.changed_at
            from pgbaton.held_span as s
            where case when oldest_first then s.hi > v_start else s.lo < v_start end
            order by case when oldest_first then s.lo end, s.lo desc
            limit most
        ) as r
        where r.lo <= coalesce(bounds.last_id, r.lo);
    elsif filter @> '{"lost_lease": true}' then
        return query select r.*
        from (
            (select distinct a.job_id from pgbaton.lost_attempt as a
            where oldest_first and a.job_id > v_start order by a.job_id)
            union all
            (select distinct a.job_id from pgbaton.lost_attempt as a
            where not oldest_first and a.job_id < v_start order by a.job_id desc)
        ) as l
        cross join lateral pgbaton._ranges_of_ids(array[l.job_id], 0, 1, true) as r
        limit most;
    else
        return query select r.* from pgbaton._ranges_by_id(
            v_start, most, oldest_first, v_states = '{}' or not v_states <@ v_finished_states,
            v_states = '{}' or v_states && v_finished_states,
            bounds.first_day, bounds.last_day
        ) as r
        where (oldest_first or r.hi >= coalesce(bounds.first_id, 0))
            and (not oldest_first or r.lo <= coalesce(bounds.last_id, r.lo));
    end if;
end;
$$;
