-- The first time from since to until at which a deferred turn is due, or null. The watermark due must not pass it.
create or replace function pgbaton._first_deferred_turn(since timestamptz, until timestamptz)
returns timestamptz
language plpgsql stable
as $$
begin
    return (
        select d.due_at from pgbaton.deferred_turn as d
        where d.due_at between since and until and pgbaton._is_tenant_lane(d.lane_id) is true
        order by d.due_at
        limit 1
    );
end;
$$;
