-- Inserts detached spans in this state, at their previous position and without a lease, claimable from run_at. With
-- a null run_at they keep their own, and are claimable now. An unknown_retry span keeps its token if its lease expired,
-- but not if it was revoked. In a stately queue, a job that has had an attempt fails instead if another job of its key
-- waits for a retry.
create or replace function pgbaton._reinsert_claimable(
    spans pgbaton.span[], state pgbaton.job_state, run_at timestamptz
)
returns void
language plpgsql volatile
as $$
declare
    v_sleeper_floor constant bigint := pgbaton._floor_for_waking();
    v_is_ready constant boolean := run_at is null or run_at <= pgbaton._now();
    v_refused pgbaton.span[];
begin
    v_refused := pgbaton._insert_spans(array(
        select pgbaton._make_span(
            lo => s.lo, hi => s.hi, lane_position => s.position, key_position => s.key_position,
            -- After an expired lease, its worker may still report the job until it is claimed again.
            lease_token => case
                when b.state = 'unknown_retry' and s.lease_until < _reinsert_claimable.run_at then s.lease_token
            end,
            lease_until => null, claimed_at => s.claimed_at, started_at => s.started_at,
            run_at => coalesce(_reinsert_claimable.run_at, s.run_at), changed_at => pgbaton._now(), day => s.day,
            queue_id => s.queue_id, lane_id => s.lane_id, state => b.state, attempt => s.attempt,
            extra_attempts => s.extra_attempts,
            slot => pgbaton._slot(s.policy, b.state, s.claimed_at, s.attempt, b.held_key, s.lo),
            ready => v_is_ready and not b.lacks_baton, singleton_key => s.singleton_key, held_key => b.held_key,
            worker_id => s.worker_id, policy => s.policy
        )
        from unnest(spans) as s
        -- A job that ran without the baton, because of key_limit or because set_fifo_mode was called while it ran, goes
        -- back to waiting in its key.
        cross join lateral (
            select
                l.lacks_baton, case when l.lacks_baton then 'waiting' else _reinsert_claimable.state end as state,
                case when v_is_ready or s.policy is null then s.held_key end as held_key
            from (
                select s.key_position is not null and s.held_key is null and (s.policy is null or v_is_ready)
                as lacks_baton
            ) as l
            offset 0
        ) as b
    ), may_be_refused => true);
    -- In a stately queue, another job may occupy the key's retry slot.
    if cardinality(v_refused) > 0 then
        v_refused := array(
            select s::pgbaton.span from unnest(spans) as s where s.lo in (select r.lo from unnest(v_refused) as r)
        );
        spans := array(
            select s::pgbaton.span from unnest(spans) as s where s.lo not in (select r.lo from unnest(v_refused) as r)
        );
        perform pgbaton._fail(
            v_refused, array(select r.lo from unnest(v_refused) as r),
            array_fill('another job of its key waits to be retried'::text, array[cardinality(v_refused)]), false, null
        );
    end if;
    if pgbaton._has_dependencies_or_limits() then
        perform pgbaton._release_capacity(spans);
    end if;
    -- Each job that went back to waiting needs an event: the holder of its key may end without seeing it.
    perform pgbaton._add_key_events(array_agg(s.queue_id), array_agg(s.singleton_key))
    from unnest(spans) as s
    where s.key_position is not null and s.held_key is null and (s.policy is null or v_is_ready);

    if not v_is_ready then
        -- Only a FIFO job holds its key while it waits for its time.
        perform pgbaton._pass_batons_of(
            array(select s::pgbaton.span from unnest(spans) as s where s.policy is not null)
        );
        if exists (select from pgbaton.sleeper as s where s.id >= v_sleeper_floor) then
            perform pgbaton._wake_lanes(array(select distinct s.lane_id from unnest(spans) as s), run_at);
        end if;
    else
        -- Their positions may lie below the lane's watermark.
        insert into pgbaton.rewind (lane_id, position)
        select s.lane_id, min(s.position) from unnest(spans) as s group by s.lane_id;
        if exists (select from pgbaton.sleeper as s where s.id >= v_sleeper_floor) then
            perform pgbaton._wake_lanes(
                array(select s.lane_id from unnest(spans) as s), jobs => pgbaton._count_jobs(spans)
            );
        end if;
    end if;
end;
$$;
