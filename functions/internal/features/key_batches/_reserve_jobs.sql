-- Reserves up to per_key waiting jobs behind each newly leased holder, and at most total in all, by marking them with
-- its lease token. Returns their spans. Never waits for a lock.
-- A batch ends at _key_batch_capacity or the rate of its key, and before a job that is not due, is not in lane_ids, or
-- was claimed or reserved before. The last rule makes the jobs of a crashed batch run singly, so that the one that
-- caused the crash fails alone.
create or replace function pgbaton._reserve_jobs(
    queue pgbaton.queue, holders pgbaton.span[], lane_ids integer[], per_key integer, total bigint
)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_is_read_committed constant boolean := pgbaton._is_read_committed();
    v_token constant bigint := holders[1].lease_token;
    v_los bigint[];
    v_cut_los bigint[];
    v_cut_his bigint[];
    v_rest pgbaton.span;
    v_spans pgbaton.span[];
begin
    select
        array_agg(t.lo), array_agg(t.lo) filter (where c.hi < t.whole_hi),
        array_agg(c.hi) filter (where c.hi < t.whole_hi)
    into v_los, v_cut_los, v_cut_his
    from (
        select b.*, sum((b.hi - b.lo + 1)::integer) over (rows unbounded preceding) - (b.hi - b.lo + 1) as before
        from (
            select u.singleton_key, p.key_position, pgbaton._key_batch_capacity(u, p.key_position, least(per_key, case
                when queue.is_limited then pgbaton._key_starts_left(queue.id, u.singleton_key, v_now)
            end)) as capacity
            from unnest(holders) as u
            cross join lateral (
                select case when queue.on_exhausted = 'block' and not queue.is_reordered then u.key_position else 0 end
            ) as p (key_position)
            offset 0
        ) as h
        cross join lateral (
            -- A span that another transaction has locked or changed also ends the batch: skipping it would break the
            -- order.
            select
                w.lo, least(w.hi, w.lo + h.capacity - w.before - 1) as hi, w.hi as whole_hi,
                bool_and(coalesce(l.ctid = w.ctid, false)) over (rows unbounded preceding) as is_locked
            from (
                select
                    n.ctid, n.lo, n.hi, sum((n.hi - n.lo + 1)::integer) over line - (n.hi - n.lo + 1) as before,
                    bool_and(n.fits) over line as fits
                from (
                    select
                        s.ctid, s.lo, s.hi,
                        s.lease_token is null and s.claimed_at is null and s.lane_id = any (lane_ids)
                        and coalesce(s.run_at <= v_now, true)
                        and (v_is_read_committed or not pgbaton._may_be_own_row(s.xmin)) as fits
                    from only pgbaton.span as s
                    where s.queue_id = queue.id and s.singleton_key = h.singleton_key and s.state = 'waiting'
                        and s.key_position >= h.key_position
                    order by s.queue_id, s.singleton_key, s.key_position
                    limit h.capacity
                ) as n
                window line as (rows unbounded preceding)
            ) as w
            left join lateral (
                select s.ctid from only pgbaton.span as s where s.ctid = w.ctid for update skip locked
            ) as l on true
            where w.fits and w.before < h.capacity
        ) as b
        where b.is_locked
    ) as t
    cross join lateral (select least(t.hi, t.lo + total - t.before - 1) as hi) as c
    where t.before < total;

    -- Split the spans in which a batch ends.
    for i in 1 .. coalesce(cardinality(v_cut_los), 0) loop
        select s.* into v_rest from only pgbaton.span as s where s.lo = v_cut_los[i];
        update only pgbaton.span as s set hi = v_cut_his[i], position = s.position - (s.hi - v_cut_his[i])
        where s.lo = v_rest.lo;
        v_rest.key_position := v_rest.key_position + (v_cut_his[i] + 1 - v_rest.lo);
        v_rest.lo := v_cut_his[i] + 1;
        insert into pgbaton.span select (v_rest).*;
    end loop;
    with reserved as (update only pgbaton.span as s set lease_token = v_token where s.lo = any (v_los) returning s.*)
    select array_agg(r::pgbaton.span) into v_spans from reserved as r;
    return v_spans;
end;
$$;
