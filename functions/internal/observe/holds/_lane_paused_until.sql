-- When the timed pauses of a lane's queue and tenant end, if that is after the given time; otherwise null.
create or replace function pgbaton._lane_paused_until(lane_id integer, at timestamptz)
returns timestamptz
language plpgsql stable
as $$
begin
    return (
        select max(p.ends_at) from pgbaton.lane as l
        cross join unnest(array['', l.tenant]) as n (tenant)
        cross join lateral pgbaton._paused_until(l.queue_id, n.tenant, at) as p
        where l.id = lane_id
    );
end;
$$;
