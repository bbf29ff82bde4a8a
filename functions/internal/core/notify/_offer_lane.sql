-- Asks those of these waiting sleepers that take a lane to come for its next job. True if one of them is expected
-- within _offer_time. The time starts for all of them at once, so any number of dead workers cost it once.
create or replace function pgbaton._offer_lane(lane pgbaton.lane, sleepers pgbaton.sleeper[])
returns boolean
language plpgsql volatile
as $$
declare
    v_until constant timestamptz := pgbaton._now() + pgbaton._offer_time();
    v_ids bigint[];
    v_expected_by timestamptz;
begin
    select array_agg(s.id), min(s.expected_by) into v_ids, v_expected_by
    from unnest(sleepers) as s
    where lane.queue_id = any (s.limited_ids)
        and pgbaton._lane_matches(lane.queue_id, lane.job_type, lane.tags, s.job_types, s.types_by_queue, s.tags);
    if v_ids is null or v_expected_by <= v_until then
        return v_ids is not null;
    end if;
    -- A locked row gets no offer: the transaction that holds it may be long, and the offer would never end.
    update pgbaton.sleeper as s set expected_by = least(s.expected_by, v_until)
    where s.id = any (array(select o.id from pgbaton.sleeper as o where o.id = any (v_ids) for update skip locked));
    if not found then
        return false;
    end if;
    perform pgbaton._wake_lanes(array[lane.id], max_sleepers => 2);
    return true;
end;
$$;
