-- Locks and returns up to 1000 of the oldest events, starting at from_id, that this transaction can safely process.
-- Skips locked rows.
-- only_id: restricts it to one event. is_snapshot_current: the result of _snapshot_is_current before the transaction
-- took its first lock.
create or replace function pgbaton._lock_events(from_id bigint, only_id bigint, is_snapshot_current boolean)
returns pgbaton.baton_release[]
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(1000);
    -- _snapshot_is_current is also false if the transaction has merely written before.
    v_sees_all_commits constant boolean := is_snapshot_current
        or not (pgbaton._has_unseen_commit() or pgbaton._has_later_commit());
    v_events pgbaton.baton_release[];
begin
    v_events := array(
        select r from pgbaton.baton_release as r
        where r.id between greatest(from_id, only_id) and coalesce(only_id, 9223372036854775807) and case
            when r.blockers is not null then not r.blockers <@ array(select pg_snapshot_xip(pg_current_snapshot()))
            when is_snapshot_current then true
            when pgbaton._may_be_own_row(r.xmin) then false
            when v_sees_all_commits then true
            -- Safe if the parent has finished: a child that began to watch it after the snapshot has its own event.
            when r.parent_id is not null then not exists (
                select from pgbaton.span as s
                where pgbaton._covers(s.lo, s.hi, r.parent_id) and s.state <> 'failed'
                offset 0
            )
            else exists (select from pgbaton._unclaimed_waiters(r.queue_id, r.singleton_key) offset 0)
        end
        order by r.id
        limit v_max_rows
        for update skip locked
    );
    if cardinality(v_events) = v_max_rows then
        perform pgbaton._note_work_left();
    end if;
    return v_events;
end;
$$;
