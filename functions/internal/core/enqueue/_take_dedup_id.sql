-- Assigns a dedup id to a job that is about to be added, and returns job_id. If the id is taken, it returns the earlier
-- job, or raises PB006 if that is other work or on_duplicate is error. Waits for an open transaction that takes the id.
-- Unlike a batch, a single job has its id in advance, so an unknown dedup id needs no reservation and no second
-- write. For a freed one it returns 0, and the caller must assign or release the reservation.
create or replace function pgbaton._take_dedup_id(
    queue pgbaton.queue, dedup_id text, job_id bigint, on_duplicate text, lane_id integer default null
)
returns bigint
language plpgsql volatile
as $$
declare
    v_earlier_id bigint;
begin
    loop
        insert into pgbaton.dedup (queue_id, dedup_id, job_id, created_at)
        values (queue.id, dedup_id, job_id, pgbaton._now())
        on conflict on constraint dedup_pkey do nothing;
        if found then
            return job_id;
        end if;
        select d.job_id into v_earlier_id
        from pgbaton.dedup as d
        where d.queue_id = queue.id and d.dedup_id = _take_dedup_id.dedup_id;
        continue when not found;  -- maintenance has just deleted it
        exit when not pgbaton._frees_dedup_id(v_earlier_id);
        if pgbaton._reclaim_dedup_ids(queue.id, array[dedup_id], array[v_earlier_id]) <> '{}' then
            return 0;
        end if;
    end loop;
    perform pgbaton._refuse_other_work(queue, dedup_id, lane_id);
    if on_duplicate = 'error' then
        raise exception using
            errcode = 'PB006',
            message = format('queue "%s" has a job with dedup_id "%s": job %s', queue.name, dedup_id, v_earlier_id),
            hint = 'Pass on_duplicate => ''skip'' to get the earlier job''s id instead.';
    end if;
    return v_earlier_id;
end;
$$;
