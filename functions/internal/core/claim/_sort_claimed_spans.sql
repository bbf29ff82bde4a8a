-- Sorts leased spans into claim order, by priority and then position, and counts their jobs.
create or replace function pgbaton._sort_claimed_spans(inout spans pgbaton.span[], out jobs bigint)
language plpgsql stable
as $$
declare
    v_lane_id constant integer := spans[1].lane_id;  -- usually that of most spans, so its priority is read once
begin
    if cardinality(spans) = 1 then
        jobs := spans[1].hi - spans[1].lo + 1;
        return;
    elsif v_lane_id is null then
        spans := null;
        return;
    end if;
    select
        array_agg(u.s order by case
            when (u.s).lane_id = v_lane_id then (select l.priority from pgbaton.lane as l where l.id = v_lane_id)
            else (select l.priority from pgbaton.lane as l where l.id = (u.s).lane_id)
        end desc, (u.s).position), sum(((u.s).hi - (u.s).lo + 1)::integer)
    into spans, jobs
    from (select unnest(spans) as s) as u;
end;
$$;
