-- Whether a job ahead of this holder of a key has finished or failed since began_at, so that the holder was still
-- waiting then. Reads the key's jobs with the nearest ids on both sides, because ids are only roughly in order.
create or replace function pgbaton._key_advanced_since(
    queue_id integer, held_key text, job_id bigint, began_at timestamptz, at timestamptz
)
returns boolean
language plpgsql stable
as $$
declare
    v_neighbours constant integer := 512;  -- the cached ids of eight producers that write nothing but this key
    v_created_at constant timestamptz := (select k.created_at from pgbaton.job as k where k.id = job_id);
begin
    if exists (
        select from pgbaton.job_error as e
        where e.job_id = _key_advanced_since.job_id and not pgbaton._is_since(e.failed_at, began_at, at)
    ) then
        return false;  -- it had already run
    end if;
    return exists (
        select
        from (
            (
                select k.id, k.created_at from pgbaton.job as k
                where (k.singleton_key, k.id) < (held_key, job_id) and k.singleton_key >= held_key
                order by k.singleton_key desc, k.id desc
                limit v_neighbours
            )
            union all
            (
                select k.id, k.created_at from pgbaton.job as k
                where (k.singleton_key, k.id) > (held_key, job_id) and k.singleton_key <= held_key
                order by k.singleton_key, k.id
                limit v_neighbours
            )
        ) as j
        cross join lateral (
            select h.queue_id, h.finished_at as ended_at from pgbaton.job_history as h
            where pgbaton._covers(h.lo, h.hi, j.id)
            union all
            select s.queue_id, s.changed_at from only pgbaton.span as s
            where s.lo = j.id and (s.state = 'failed') is true
            limit 1
        ) as r
        where (j.created_at, j.id) < (v_created_at, job_id) and r.queue_id = _key_advanced_since.queue_id
            and pgbaton._is_since(r.ended_at, began_at, at)
    );
end;
$$;
