-- Treats the timed pauses and the starts of tenants that lie in the future as if they had been written now. Each
-- statement reads the clock after taking its snapshot, so only a clock that was set back can put a row there: a stall
-- shortens no pause or rate window. Reads the max_rows that end first (null: all), and skips locked rows.
create or replace function pgbaton._repair_future_pauses_and_starts(max_rows integer)
returns void
language plpgsql volatile
as $$
declare
    v_max_changes constant integer := pgbaton._row_limit_in_time(100000);
    v_count bigint;
begin
    with clock (at) as materialized (select pgbaton._now()),
    unexpired as materialized (
        select o.ctid as address, o.paused_at from pgbaton.timed_pause as o
        where o.ends_at > (select c.at from clock as c) and o.paused_at < o.ends_at
        order by o.ends_at
        limit max_rows
        for update skip locked
    )
    update pgbaton.timed_pause as p set paused_at = c.at, ends_at = pgbaton._add_interval(c.at, p.ends_at - p.paused_at)
    from clock as c
    where p.ctid = any (array(
        select u.address from unexpired as u where u.paused_at > (select n.at from clock as n) limit v_max_changes
    )) and p.paused_at > c.at;
    get diagnostics v_count = row_count;
    perform pgbaton._note_work_left(v_count = v_max_changes);

    with clock (at) as materialized (select pgbaton._now()),
    unexpired as materialized (
        select o.ctid as address, o.queue_id, o.tenant, o.started_at, o.total from pgbaton.tenant_start as o
        where o.expires_at > (select c.at from clock as c)
        order by o.expires_at, o.total
        limit max_rows
    ), future as materialized (
        -- A start moves only with those before it, so that they stay in the order of their totals.
        select
            u.address, u.total,
            bool_and(l.address is not null) over (partition by u.queue_id, u.tenant order by u.total) as may_move
        from unexpired as u
        left join lateral (
            select o.ctid as address from pgbaton.tenant_start as o where o.ctid = u.address for update skip locked
        ) as l on true
        where u.started_at > (select c.at from clock as c)
    )
    update pgbaton.tenant_start as s
    set started_at = c.at, expires_at = pgbaton._add_interval(c.at, s.expires_at - s.started_at)
    from clock as c
    where s.ctid = any (array(select f.address from future as f where f.may_move order by f.total limit v_max_changes));
    get diagnostics v_count = row_count;
    perform pgbaton._note_work_left(v_count = v_max_changes);

    perform pgbaton._make_turns_due(pgbaton._now(), 'infinity', max_rows);
end;
$$;
