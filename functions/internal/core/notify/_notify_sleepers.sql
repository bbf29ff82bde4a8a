-- Tells idle workers that there is work. No other function sends a notification, and this one never waits for a lock.
--
-- Waking all of them for one job would cost an empty claim for each but one. So it wakes only the given number of
-- workers (null: all), longest idle first, and counts them in wake_up_seq. Since a woken worker may be dead, it tells
-- the others, the standbys, to check a little later. Workers that take no turns are always woken. The payloads:
--   ''        claim now, and register again
--   '100'     check in 100 ms, counted from at if that is later than now
--   '0:17'    claim now from lane 17, and stay registered; this announces one job to a worker with a filter_id
--   '100:17'  check lane 17 in 100 ms; for the standbys of an announced job
--
-- is_per_filter: wake that many for each distinct filter, because the sleepers cannot all do the same work.
-- lane_id: the lane, if there is only one and its job may be announced.
-- check_in: instead of waking a worker that takes turns, asks it to register again after this time.
create or replace function pgbaton._notify_sleepers(
    sleepers pgbaton.sleeper[], workers bigint, at timestamptz, is_per_filter boolean, lane_id integer default null,
    check_in interval default null
)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    -- An older snapshot may show rows that are gone, so it can neither choose nor delete any.
    v_is_current constant boolean := pgbaton._is_read_committed();
    v_turn record;
    v_first pgbaton.sleeper;
    v_sleeper pgbaton.sleeper;
    v_lane text;  -- the end of a payload, if the job can be announced
    v_rank integer;
    v_payload text;
    v_standby_ids bigint[] := '{}';
    v_ranks integer[] := '{}';
begin
    if pg_notification_queue_usage() > 0.5 or current_setting('pgbaton.notify', true) = 'off' then
        -- A full queue would fail the commit, and any notification fails PREPARE TRANSACTION. Workers then poll,
        -- which they learn from _has_skipped_notifications.
        perform setval('pgbaton.skipped_notify_seq', greatest(date_part('epoch', v_now)::bigint, 1));
        return;
    end if;

    -- Fast path: one job that is due now. Only here is a job announced.
    if v_is_current and workers = 1 and at is null and not is_per_filter
        and (cardinality(sleepers) > 1 or sleepers[1].filter_id is not null)
    then
        v_turn := pgbaton._lock_longest_idle(sleepers, v_now);
        if v_turn.is_in_turn then
            v_first := v_turn.chosen;
            if coalesce(v_first.limited_ids, sleepers[cardinality(sleepers)].limited_ids) is not null then
                -- The limits of keys need the general claim.
                select l.id into lane_id from pgbaton.lane as l
                where l.id = lane_id and not exists (
                    select from pgbaton.queue_limit as m
                    where m.queue_id = l.queue_id and m.kind not in ('running', 'rate', 'burst')
                );
            end if;
            v_lane := case
                when pgbaton._has_skipped_notifications(v_now) is not true
                    then ':' || pgbaton._announced_id(lane_id)::text
            end;
        end if;

        if v_first.id is not null then
            v_rank := cardinality(sleepers) - 1;  -- the standby that registered last gets rank 1
            foreach v_sleeper in array sleepers loop
                continue when v_sleeper.id = v_first.id;
                -- Notifies and subtracts 1. With perform, which starts an executor, an announced job costs 2% more.
                v_rank := v_rank - num_nonnulls(pg_notify(v_sleeper.channel, concat(
                    (1000 * date_part('epoch', pgbaton._standby_delay(v_rank)))::integer,
                    case when v_sleeper.filter_id is not null then v_lane end
                )));
            end loop;
            v_payload := case when v_first.filter_id is null or v_lane is null then '' else '0' || v_lane end;
            perform pg_notify(v_first.channel, v_payload), nextval('pgbaton.wake_up_seq'),
                set_config('pgbaton.has_announced', 'on', true);
            if v_payload <> '' then
                -- It is not chosen again until it answers.
                update pgbaton.sleeper as s set announced_at = v_now where s.id = v_first.id;
            elsif v_first.limited_ids is null then
                delete from pgbaton.sleeper as s where s.id = v_first.id;
            else
                perform pgbaton._mark_woken(array[v_first.id]);
            end if;
            return;
        elsif v_lane is not null and current_setting('pgbaton.has_announced', true) is distinct from 'on' then
            -- Every worker is about to claim another job, so announce this one to all, and each keeps a slot for it.
            -- A transaction that has already announced a job does not, since it may add many more.
            perform pg_notify(s.channel, '0' || v_lane), nextval('pgbaton.wake_up_seq'),
                set_config('pgbaton.has_announced', 'on', true)
            from unnest(sleepers) as s
            where not exists (select from unnest(sleepers) as o where o.filter_id is null);
            if found then
                return;
            end if;
        end if;
    end if;

    -- Fast path: one sleeper, so there is no choice to make.
    if v_is_current and cardinality(sleepers) = 1 and sleepers[1].limited_ids is null and check_in is null then
        perform pg_notify(sleepers[1].channel, ''), nextval('pgbaton.wake_up_seq');
        delete from pgbaton.sleeper as s
        where s.id = (select g.id from pgbaton.sleeper as g where g.id = sleepers[1].id for update skip locked);
        return;
    end if;

    -- The general way: choose the standbys, notify everyone, and end the sleep of those that were woken.
    if v_is_current and cardinality(sleepers) > workers then
        select c.ids, c.ranks into v_standby_ids, v_ranks
        from pgbaton._choose_standbys(sleepers, workers, is_per_filter, v_now) as c;
    end if;
    perform
        pg_notify(c.channel, coalesce(ceil(extract(epoch from c.delay) * 1000)::text, '')),
        case when c.delay is null then nextval('pgbaton.wake_up_seq') end
    from (
        -- A worker has two rows while a transaction that woke it is open.
        select distinct on (s.channel)
            s.channel,
            case
                when b.rank is not null then greatest(at - v_now, '0') + pgbaton._standby_delay(b.rank)
                when s.takes_turns then check_in
            end as delay
        from unnest(sleepers) as s
        left join unnest(v_standby_ids, v_ranks) as b (id, rank) on b.id = s.id
        order by s.channel, b.rank nulls first
    ) as c;
    if v_is_current then
        perform pgbaton._end_sleep(sleepers, v_standby_ids);
    end if;
end;
$$;
