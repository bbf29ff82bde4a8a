-- Replaces up to 1,000 old rewinds by one with a new id for each lane. There are two kinds: those that a long
-- transaction committed below the event watermark, where no claim reads them, and those of lanes that no worker serves,
-- which would keep that watermark from rising. proven: the argument of _event_watermark.
-- Those of a lane that has been deleted are not replaced.
create or replace function pgbaton._maintain_renumber_rewinds(at timestamptz, proven xid8)
returns jsonb
language plpgsql volatile
as $$
declare
    v_proven_from constant bigint := pgbaton._event_watermark(proven);
    v_to constant bigint := greatest(
        pgbaton._event_watermark(), pg_sequence_last_value('pgbaton.baton_release_id_seq') - 64
    );
begin
    with gathered as (
        delete from pgbaton.rewind as r
        where r.id = any (array(
            select o.id from pgbaton.rewind as o
            where o.id >= v_proven_from and o.id < v_to
            order by o.id
            limit pgbaton._row_limit_in_time(1000)
            for update skip locked
        ))
        returning r.lane_id, r.position
    )
    insert into pgbaton.rewind (lane_id, position)
    select g.lane_id, min(g.position) from gathered as g
    group by g.lane_id
    having exists (select from pgbaton.lane as l where l.id = g.lane_id offset 0);
    return jsonb '{}';
end;
$$;
