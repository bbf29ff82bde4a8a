-- Creates a used concurrency permit for each leased job of a queue, numbered from 1, and returns how many. This makes a
-- new max_running count the jobs that are already running.
create or replace function pgbaton._create_lease_permits(queue_id integer)
returns integer
language plpgsql volatile
as $$
declare
    v_number integer;
begin
    insert into pgbaton.permit (queue_id, kind, no, version, units, used, ordinal, lease_token)
    select
        _create_lease_permits.queue_id, 'running', row_number() over (), nextval('pgbaton.permit_seq'), 1, 1, g.ordinal,
        h.lease_token
    from (
        select s.lease_token, sum(s.hi - s.lo + 1) as jobs from pgbaton.held_span as s
        where s.queue_id = _create_lease_permits.queue_id
        group by s.lease_token
    ) as h
    cross join lateral generate_series(1, h.jobs) as g (ordinal);
    get diagnostics v_number = row_count;
    return v_number;
end;
$$;
