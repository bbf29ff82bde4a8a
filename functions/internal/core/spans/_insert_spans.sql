-- Inserts new or detached spans into the right table: ready_span and leased_span for the claimable and leased spans of
-- standard queues, and span for all others.
-- may_be_refused: skips and returns the spans whose slot in their key is taken. Otherwise the unique index raises an
-- error for them, and the result is empty.
create or replace function pgbaton._insert_spans(spans pgbaton.span[], may_be_refused boolean default false)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_standard_queue_ids integer[];
    v_ready pgbaton.span[];
    v_leased pgbaton.span[];
    v_others pgbaton.span[];
    v_los bigint[];
    v_tenant_lane_ids integer[];
begin
    if not pgbaton._is_read_committed() then
        -- Raises 40001 if set_fifo_mode has moved a queue's spans to other tables since the snapshot.
        perform from pgbaton.queue as q
        where q.id in (select s.queue_id from unnest(spans) as s) order by q.id for share;
    end if;
    v_standard_queue_ids := array(
        select q.id from pgbaton.queue as q
        where q.id in (select s.queue_id from unnest(spans) as s) and q.policy = 'standard'
    );
    select
        array_agg(s::pgbaton.span) filter (where h.name = 'ready_span'),
        array_agg(s::pgbaton.span) filter (where h.name = 'leased_span'),
        array_agg(s::pgbaton.span) filter (where h.name = 'span'),
        array_agg(s.lane_id) filter (where pgbaton._is_tenant_lane(s.lane_id) and s.ready)
    into v_ready, v_leased, v_others, v_tenant_lane_ids
    from unnest(spans) as s
    cross join lateral (
        select case
            when s.queue_id <> all (v_standard_queue_ids) then 'span'
            when s.ready then 'ready_span'
            when s.lease_until is not null then 'leased_span'
            else 'span'
        end as name
        offset 0
    ) as h;
    if v_tenant_lane_ids is not null then
        perform pgbaton._add_turns(v_tenant_lane_ids);
    end if;
    if v_ready is not null then
        insert into pgbaton.ready_span select s.* from unnest(v_ready) as s;
    end if;
    if v_leased is not null then
        insert into pgbaton.leased_span select s.* from unnest(v_leased) as s;
    end if;
    if v_others is not null and may_be_refused then
        with inserted as (
            insert into pgbaton.span select s.* from unnest(v_others) as s
            on conflict do nothing
            returning lo
        )
        select array_agg(p.lo) into v_los from inserted as p;
        return array(
            select s::pgbaton.span from unnest(v_others) as s where s.lo not in (select unnest(v_los))
        );
    elsif v_others is not null then
        insert into pgbaton.span select s.* from unnest(v_others) as s;
    end if;
    return '{}';
end;
$$;
