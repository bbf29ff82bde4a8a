-- Locks and returns the spans of these jobs under these leases, and the rest of their key batches, in id order. A call
-- that changes them in several steps does this first, so that it cannot deadlock.
create or replace function pgbaton._lock_leased_spans(job_ids bigint[], lease_tokens bigint[])
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('work');
    v_ids constant bigint[] := array(select i.id from unnest(job_ids) as i (id) order by i.id);
    v_spans pgbaton.span[];
    v_is_whole boolean;
begin
    loop
        begin
            select array_agg(l.span), count(l.span) = count(*) into v_spans, v_is_whole
            from (
                select h.lo, h.hi, h.lease_token
                from (
                    select s.lo, s.hi, s.lease_token, bool_or(v_ids[width_bucket(s.hi, v_ids)] >= s.lo) over (
                        partition by case when not pgbaton._is_in_key_batch(s) then s.lo end, s.lease_token, s.queue_id,
                        s.singleton_key collate "C"
                    ) as is_named
                    from pgbaton.span as s
                    where s.lease_token = any (lease_tokens) and (v_allowed is null or s.queue_id = any (v_allowed))
                ) as h
                where h.is_named
                order by h.lo
            ) as f
            left join lateral (
                select s as span from pgbaton.span as s
                where s.lo = f.lo and s.hi = f.hi and s.lease_token is not distinct from f.lease_token
                for update
            ) as l on true;
            exit when v_is_whole is not false;
            raise exception using errcode = 'PB000', message = 'a job moved meanwhile';
        exception when sqlstate 'PB000' then
            continue;  -- the rollback has released the locks
        end;
    end loop;
    return v_spans;
end;
$$;
