-- Records the times before which no job is due and no lease has expired, so that the next scans skip the rows that were
-- handled. due_from and leases_from are the current watermarks; each rises only by more than a second.
-- has_due, has_ended: there may still be due jobs, or expired leases, that the watermark must not pass. began_before:
-- the transaction had its id before at was read.
create or replace function pgbaton._record_time_watermarks(
    due_from timestamptz, has_due boolean, leases_from timestamptz, has_ended boolean, at timestamptz,
    began_before boolean
)
returns void
language plpgsql volatile
as $$
declare
    -- A transaction commits some time after it reads the clock; _sweep finds what these margins miss. The guarantees
    -- allow an enqueue five seconds. Leases get less, because every claim reads the dead entries within their margin.
    v_due_bound timestamptz := at - interval '5 seconds';
    v_lease_bound timestamptz := at - interval '2 seconds';
begin
    -- Only a transaction that writes anyway, so that an idle worker's polling costs no transaction id.
    if pg_current_xact_id_if_assigned() is null then
        return;
    end if;
    -- Stop at the first row that is left, because it exceeded the batch or another transaction has locked it.
    if has_due and due_from < v_due_bound - interval '1 second' then
        v_due_bound := least(v_due_bound, pgbaton._first_deferred_turn(due_from, at), (
            select s.run_at from only pgbaton.span as s
            where not s.ready and s.state in ('pending', 'retry', 'unknown_retry')
                and s.run_at >= due_from and s.run_at <= at
            order by s.run_at
            limit 1
        ));
    end if;
    if has_ended and leases_from < v_lease_bound - interval '1 second' then
        v_lease_bound := least(v_lease_bound, (
            select e.lease_until from pgbaton._first_expiry(leases_from, at, true, null) as e
        ));
    end if;
    -- A sweep assumes that a transaction which stores a time below the watermark has an id below below_xid. An id from
    -- before at does not guarantee that.
    if due_from < v_due_bound - interval '1 second' then
        insert into pgbaton.watermark (kind, lane_id, value, below_xid, recorded_at)
        values (
            'due', 0, pgbaton._micros(v_due_bound),
            case when began_before then pgbaton._new_xid() else pg_current_xact_id() end, at
        );
    end if;
    if leases_from < v_lease_bound - interval '1 second' then
        insert into pgbaton.watermark (kind, lane_id, value, below_xid, recorded_at)
        values (
            'lease', 0, pgbaton._micros(v_lease_bound),
            case when began_before then pgbaton._new_xid() else pg_current_xact_id() end, at
        );
    end if;
end;
$$;
