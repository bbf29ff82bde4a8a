-- Gives new ids to the events that a long transaction committed below the event watermark, so that claims read them.
-- The sweep cannot always process them itself: their keys may be locked, or its snapshot too old. Unless there is a
-- backlog, it also renumbers those that stay while later ones go, since the watermark cannot pass them.
-- Takes up to 10,000, and skips locked rows. proven: the argument of _event_watermark.
create or replace function pgbaton._maintain_renumber_events(at timestamptz, proven xid8)
returns jsonb
language plpgsql volatile
as $$
declare
    v_from constant bigint := pgbaton._event_watermark(proven);
    v_to bigint := pgbaton._event_watermark();
    v_limit constant integer := pgbaton._row_limit_in_time(10000);
    v_queue_ids integer[];
begin
    if not exists (select from pgbaton.baton_release as r where r.id >= v_to order by r.id offset 100) then
        v_to := greatest(v_to, pg_sequence_last_value('pgbaton.baton_release_id_seq') - 64);
    end if;
    with renumbered as (
        update pgbaton.baton_release as r set id = default
        where r.id = any (array(
            select o.id from pgbaton.baton_release as o
            where o.id >= v_from and o.id < v_to
            order by o.id
            limit v_limit
            for update skip locked
        ))
        returning r.queue_id
    )
    select array_agg(distinct n.queue_id) into v_queue_ids from renumbered as n;
    if v_queue_ids is not null then
        perform pgbaton._wake_queues(v_queue_ids, 1);
    end if;
    return jsonb '{}';
end;
$$;
