-- Takes up to max_rows due reminders of a queue, expires their jobs, and returns how many. A job that may still need
-- it gets a new reminder. After a full page, the session's next call goes on from there: under an old snapshot,
-- starting over would read all deleted reminders again.
create or replace function pgbaton._expire_waiting(queue_id integer, at timestamptz, max_rows integer)
returns integer
language plpgsql volatile
as $$
declare
    v_setting constant text := 'pgbaton.deadline_place_' || queue_id;
    -- The time and the job of the last reminder. A session can set this to any value.
    v_place constant bigint[] := substring(
        current_setting(v_setting, true), '^[{][0-9]{1,17},[0-9]{1,18}[}]$'
    )::bigint[];
    v_from constant timestamptz := coalesce(pgbaton._from_micros(v_place[1]), '-infinity');
    v_ids bigint[];
    v_last bigint[];
    v_jobs integer;
begin
    with taken as (
        delete from pgbaton.job_deadline as d
        where d.ctid = any (array(
            select n.ctid from pgbaton.job_deadline as n
            where n.queue_id = _expire_waiting.queue_id and n.check_at <= at
                and (n.check_at, n.job_id) > (v_from, coalesce(v_place[2], 0))
            order by n.queue_id, n.check_at, n.job_id
            limit max_rows
            for update skip locked
        ))
        returning d.check_at, d.job_id
    )
    select array_agg(t.job_id), case when count(*) = max_rows then max(array[pgbaton._micros(t.check_at), t.job_id]) end
    into v_ids, v_last
    from taken as t;
    perform set_config(v_setting, coalesce(v_last::text, ''), false),
        pgbaton._note_work_left(coalesce(v_last, v_place) is not null);
    v_jobs := pgbaton._expire_unclaimed(array(
        select j.id from pgbaton._id_runs(v_ids) as r
        cross join lateral (
            select k.id from pgbaton.job as k where k.id between r.first and r.last and k.expires_at <= at offset 0
        ) as j
    ));
    if v_jobs < cardinality(v_ids) then
        perform pgbaton._watch_deadlines(
            _expire_waiting.queue_id, array_agg(j.id), array_agg(greatest(j.expires_at, at + interval '1 second'))
        )
        from pgbaton._id_runs(v_ids) as r
        cross join lateral (
            select n.lo, n.hi from pgbaton.span as n
            where pgbaton._overlaps(n.lo, n.hi, r.first, r.last) and n.state <> 'failed'
            offset 0
        ) as s
        cross join lateral (
            select k.id, k.expires_at from pgbaton.job as k
            where k.id between greatest(s.lo, r.first) and least(s.hi, r.last) and k.expires_at is not null
            offset 0
        ) as j;
    end if;
    return v_jobs;
end;
$$;
