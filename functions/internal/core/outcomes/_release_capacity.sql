-- Frees what these jobs used of their queues' concurrency limits, once they have stopped running. Call it in a later
-- statement than the one that detached them.
-- wakes: whether to notify idle workers. A caller that is about to claim passes false, and notifies them afterwards.
create or replace function pgbaton._release_capacity(spans pgbaton.span[], wakes boolean default true)
returns void
language plpgsql volatile
as $$
declare
    v_are_idle boolean;  -- no job waits for the slots of these tenants
begin
    perform pgbaton._release_key_slots(spans);
    if pgbaton._has_timed_pauses_or_tenant_limits() then
        select pgbaton._free_tenant_slots(array_agg(s.lane_id)) into v_are_idle from unnest(spans) as s
        where pgbaton._is_tenant_lane(s.lane_id)
        having count(*) > 0;
    end if;
    if not wakes then
        return;
    elsif v_are_idle then
        lock table pgbaton.span in row exclusive mode;  -- for _is_seen_by_all, as in _wake_limited
    end if;
    perform pgbaton._wake_limited(
        array(
            select s.queue_id from unnest(spans) as s
            where v_are_idle is not true or pgbaton._is_common_lane(s.lane_id)
                or exists (select from pgbaton.queue_limit as l where l.queue_id = s.queue_id offset 0)
                or exists (  -- a rate may have been refunded
                    select from pgbaton.lane as l
                    cross join lateral pgbaton._tenant_limit(l.queue_id, l.tenant) as m
                    where l.id = s.lane_id and m.max_running is null
                    offset 0
                )
        ),
        (select sum(s.hi - s.lo + 1) from unnest(spans) as s)::bigint
    );
end;
$$;
