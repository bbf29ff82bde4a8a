-- Wakes these sleepers with an empty notification, deletes their rows and counts them in wake_up_seq.
-- The rows of those that wait for a limit go to _mark_woken instead.
-- Of those that take turns it wakes only the given number of workers (null: all), longest idle first. The others are
-- standbys: their payload is the milliseconds after which to check, counted from at if that is later than now.
-- is_per_filter: wake that many for each distinct filter, because the sleepers cannot all do the same work.
-- Never waits for a lock: if it cannot lock enough rows, it wakes all. While the notification queue is more than half
-- full or pgbaton.notify is off, it only records that for _remaining_sleep.
create or replace function pgbaton._notify_sleepers(
    sleepers pgbaton.sleeper[], workers bigint, at timestamptz, is_per_filter boolean
)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    -- An older snapshot may show rows that are gone, so it can neither choose nor delete any.
    v_is_current constant boolean := pgbaton._is_read_committed();
    v_group bigint[];
    v_chosen bigint[];
    v_standby_ids bigint[] := '{}';
    v_ranks integer[] := '{}';
    v_deleted_ids bigint[];
    v_kept_ids bigint[];
    v_sleeper pgbaton.sleeper;
    v_first pgbaton.sleeper;  -- the longest idle
    v_last_id bigint;
    v_is_simple boolean;
begin
    if pg_notification_queue_usage() > 0.5 or current_setting('pgbaton.notify', true) = 'off' then
        -- A full queue would fail the commit, and any notification fails PREPARE TRANSACTION. Workers then poll.
        perform setval('pgbaton.skipped_notify_seq', greatest(date_part('epoch', v_now)::bigint, 1));
        return;
    end if;
    if v_is_current and workers = 1 and at is null and not is_per_filter and cardinality(sleepers) > 1 then
        -- A fast path for one job, if the sleepers come in order, take turns and are on time.
        foreach v_sleeper in array sleepers loop
            v_is_simple := v_sleeper.takes_turns and v_sleeper.asleep_until > v_now - interval '1 second'
                and (v_sleeper.id < v_last_id) is not true;
            exit when v_is_simple is not true;
            v_last_id := v_sleeper.id;
            if (v_sleeper.asleep_at >= v_first.asleep_at) is not true then
                v_first := v_sleeper;
            end if;
        end loop;
        if v_is_simple then
            perform from pgbaton.sleeper as s where s.id = v_first.id for update skip locked;
            v_is_simple := found;
        end if;
        if v_is_simple then
            perform pg_notify(v_first.channel, ''), nextval('pgbaton.wake_up_seq');
            -- The last sleeper has rank 1, and the woken one has none.
            perform pg_notify(s.channel, (1000 * date_part('epoch', pgbaton._standby_delay(
                cardinality(sleepers) - s.ordinality + (s.id > v_first.id)::integer
            )))::integer::text)
            from unnest(sleepers) with ordinality as s
            where s.id <> v_first.id;
            if v_first.limited_ids is null then
                delete from pgbaton.sleeper as s where s.id = v_first.id;
            else
                perform pgbaton._mark_woken(array[v_first.id]);
            end if;
            return;
        end if;
    end if;
    if v_is_current and cardinality(sleepers) = 1 and sleepers[1].limited_ids is null then
        -- A fast path: there is no choice to make.
        perform pg_notify(sleepers[1].channel, ''), nextval('pgbaton.wake_up_seq');
        delete from pgbaton.sleeper as s
        where s.id = (select g.id from pgbaton.sleeper as g where g.id = sleepers[1].id for update skip locked);
        return;
    elsif v_is_current and cardinality(sleepers) > workers then
        for v_group in
            -- The worker that registered last is the most likely to be alive, so it is the first standby.
            select array_agg(s.id order by s.id desc) from unnest(sleepers) as s
            where s.takes_turns and s.asleep_until > v_now - interval '1 second'  -- else presumed dead
            group by case when is_per_filter then row(s.queue_ids, s.job_types, s.types_by_queue, s.tags)::text end
            having count(*) > workers
        loop
            -- A locked row belongs to a worker that another transaction is waking, or that is registering.
            v_chosen := array(
                select s.id from pgbaton.sleeper as s
                where s.id = any (v_group)
                order by s.asleep_at, s.id
                limit workers
                for update skip locked
            );
            continue when cardinality(v_chosen) < workers;
            v_standby_ids := v_standby_ids || array(select g from unnest(v_group) as g where g <> all (v_chosen));
            v_ranks := v_ranks || array(select generate_series(1, cardinality(v_group) - cardinality(v_chosen)));
        end loop;
    end if;

    perform
        pg_notify(c.channel, coalesce(ceil(extract(epoch from c.delay) * 1000)::text, '')),
        case when c.delay is null then nextval('pgbaton.wake_up_seq') end
    from (
        -- A worker has two rows while a transaction that woke it is open.
        select distinct on (s.channel)
            s.channel,
            case when b.rank is not null then greatest(at - v_now, '0') + pgbaton._standby_delay(b.rank) end as delay
        from unnest(sleepers) as s
        left join unnest(v_standby_ids, v_ranks) as b (id, rank) on b.id = s.id
        order by s.channel, b.rank nulls first
    ) as c;
    -- Standbys keep their rows, unlocked, for the next job.
    if v_is_current then
        select
            array_agg(u.id) filter (where u.limited_ids is null),
            array_agg(u.id) filter (where u.limited_ids is not null)
        into v_deleted_ids, v_kept_ids
        from unnest(sleepers) as u
        where u.id <> all (v_standby_ids);
        delete from pgbaton.sleeper as s
        where s.id = any (array(
            select g.id from pgbaton.sleeper as g where g.id = any (v_deleted_ids) for update skip locked
        ));
        if v_kept_ids is not null then
            perform pgbaton._mark_woken(v_kept_ids);
        end if;
    end if;
end;
$$;
