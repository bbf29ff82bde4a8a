-- Whether an event, a rewind, a due job or turn or an expired lease lies between its proven watermark and its newest
-- one, where only a sweep looks. Locked rows count, because their transaction may roll back.
-- proven: the argument of _newest_proven_watermark.
create or replace function pgbaton._has_hidden_work(proven xid8)
returns boolean
language plpgsql volatile
as $$
declare
    v_events_from constant bigint := pgbaton._event_watermark(proven);
    v_due_from constant timestamptz := pgbaton._proven_time('due', proven);
    v_leases_from constant timestamptz := pgbaton._proven_time('lease', proven);
    v_newest record;
begin
    select b.released_from, b.due_from, b.leases_from into v_newest from pgbaton._scan_bounds() as b;
    return exists (
        select from pgbaton.baton_release as r where r.id >= v_events_from and r.id < v_newest.released_from
    ) or exists (
        select from pgbaton.rewind as r where r.id >= v_events_from and r.id < v_newest.released_from
    ) or exists (
        select from only pgbaton.span as s
        where not s.ready and s.state in ('pending', 'retry', 'unknown_retry')
            and s.run_at >= v_due_from and s.run_at < v_newest.due_from
    ) or exists (
        select from pgbaton.held_span as s
        where s.state in ('active', 'cancelling')
            and s.lease_until >= v_leases_from and s.lease_until < v_newest.leases_from
    ) or (pgbaton._first_deferred_turn(v_due_from, v_newest.due_from) < v_newest.due_from) is true;
end;
$$;
