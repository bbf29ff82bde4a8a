-- The _row_lockers of what a claim must lock to start a live job, or to recover its lease: its span, its limited
-- tenant, or all free permits of a limit. Null if there are none.
create or replace function pgbaton._job_lockers(span pgbaton.span)
returns integer[]
language plpgsql volatile
as $$
declare
    v_pids integer[];
    v_limit pgbaton.queue_limit;
    v_permit pgbaton.permit;
begin
    select pgbaton._row_lockers(s.tableoid, s.xmax) into v_pids from pgbaton.span as s
    where s.lo = (span).lo and s.hi = (span).hi and s.xmax <> xid '0';
    if v_pids is not null or span.lease_until is not null
        or not exists (select from pgbaton.queue as q where q.id = (span).queue_id and q.is_limited)
    then
        return v_pids;
    end if;
    select pgbaton._row_lockers(l.tableoid, l.xmax, l.queue_id) into v_pids from pgbaton.lane as l
    where l.id = (span).lane_id and l.tenant <> '' and exists (select from pgbaton._tenant_limit(l.queue_id, l.tenant));
    for v_limit in
        select l.* from pgbaton.queue_limit as l
        where l.queue_id = (span).queue_id and l.kind in ('running', 'rate', 'burst')
    loop
        exit when v_pids is not null;
        foreach v_permit in array pgbaton._free_permits(v_limit, 0, v_limit.permits) loop
            select pgbaton._row_lockers(p.tableoid, p.xmax) into v_pids from pgbaton.permit as p
            where p.queue_id = v_permit.queue_id and p.kind = v_permit.kind and p.no = v_permit.no
                and p.version = v_permit.version;
            exit when v_pids is null;
        end loop;
    end loop;
    return v_pids;
end;
$$;
