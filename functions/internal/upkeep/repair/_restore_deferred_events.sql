-- Adds the missing events that stand for rows of deferred_release. Reads one row for each queue and set of blockers, of
-- at most 1,000 sets.
create or replace function pgbaton._restore_deferred_events()
returns void
language plpgsql volatile
as $$
declare
    v_count bigint;
begin
    with recursive deferred as (
        select 0 as queue_id, '{}'::xid8[] as blockers, 0 as step
        union all
        select n.queue_id, n.blockers, d.step + 1
        from deferred as d
        cross join lateral (
            select r.queue_id, r.blockers from pgbaton.deferred_release as r
            where (r.queue_id, r.blockers) > (d.queue_id, d.blockers)
            order by r.queue_id, r.blockers
            limit 1
        ) as n
        where d.step < 1000
    )
    insert into pgbaton.baton_release (queue_id, blockers)
    select d.queue_id, d.blockers from deferred as d
    where d.step > 0 and not exists (
        select from pgbaton.baton_release as r
        where r.queue_id = d.queue_id and r.singleton_key is null and r.blockers = d.blockers
        offset 0
    );
    get diagnostics v_count = row_count;
    perform pgbaton._record_repair('lost events of blocked keys', v_count);
end;
$$;
