-- The sequences that are behind the stored data, as after logical replication, and the value that each needs. Leaves
-- out identity columns, whose primary keys reject a reused value.
create or replace function pgbaton._sequences_behind()
returns table (sequence regclass, needed bigint)
language plpgsql stable
as $$
begin
    -- Each maximum is read from the end of an index. A sequence that only flags the use of a feature needs 1.
    return query
    select n.name::regclass, n.needed
    from (values
        ('pgbaton.job_id_seq', (select max(j.id) from pgbaton.job as j)),
        ('pgbaton.position_seq', (
            select max(w.value) from pgbaton.watermark as w where w.kind = 'horizon' and w.lane_id = 0
        )),
        ('pgbaton.baton_release_id_seq', greatest(
            (select max(r.id) from pgbaton.baton_release as r), (select max(r.id) from pgbaton.rewind as r)
        )),
        ('pgbaton.cohort_seq', (select max(s.cohort) from pgbaton.suspect_job as s)),
        ('pgbaton.solo_seq', (
            select 1 where exists (select from pgbaton.suspect_job as s where s.worker_id is not null)
        )),
        ('pgbaton.edge_seq', (
            select 1 where exists (select from pgbaton.job_wait) or exists (select from pgbaton.queue_limit)
                or exists (select from pgbaton.tenant_limit)
        )),
        ('pgbaton.map_queue_seq', (select bit_or(pgbaton._map_queue_bit(m.queue_id)) from pgbaton.map_queue as m)),
        ('pgbaton.hold_seq', (
            select 1 where exists (select from pgbaton.timed_pause) or exists (select from pgbaton.tenant_limit)
                or exists (select from pgbaton.deferred_turn)
        ))
    ) as n (name, needed)
    where case when n.needed is not null then n.needed > pgbaton._sequence_value(n.name::regclass) end;
end;
$$;
