-- Moves up to 500 rows of deferred_release back to baton_release. ids: the locked events that stand for them. They
-- share that number, and each is deleted once it has no rows left.
create or replace function pgbaton._resume_events(ids bigint[])
returns void
language plpgsql volatile
as $$
declare
    v_event pgbaton.baton_release;
    v_remaining integer := 500;
    v_events integer := cardinality(ids);
    v_share integer;
    v_count integer;
begin
    for v_event in select r.* from pgbaton.baton_release as r where r.id = any (ids) order by r.id loop
        v_share := greatest(v_remaining / v_events, 1);
        v_events := v_events - 1;
        -- Rows that another claim has locked are covered by the event that it holds.
        with resumed as (
            delete from pgbaton.deferred_release as d where d.ctid = any (array(
                select n.ctid from pgbaton.deferred_release as n
                where n.queue_id = v_event.queue_id and n.blockers = v_event.blockers
                order by n.id
                limit v_share
                for update skip locked
            ))
            returning d.singleton_key
        )
        insert into pgbaton.baton_release (queue_id, singleton_key)
        select v_event.queue_id, r.singleton_key from resumed as r;
        get diagnostics v_count = row_count;
        v_remaining := v_remaining - v_count;
        exit when v_remaining = 0;
        delete from pgbaton.baton_release as r where r.id = v_event.id and v_count < v_share;
    end loop;
end;
$$;
