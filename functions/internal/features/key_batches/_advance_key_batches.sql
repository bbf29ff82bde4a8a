-- Detaches the jobs among job_ids that form the front of their key batch, and returns them for _archive. The next job
-- of each batch becomes active under the same lease. A job is left alone unless all earlier jobs of its batch are in
-- job_ids too.
create or replace function pgbaton._advance_key_batches(job_ids bigint[], lease_token bigint)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_locked constant pgbaton.span[] := pgbaton._lock_leased_spans(job_ids, array[lease_token]);
    v_ids constant bigint[] := array(select distinct i.id from unnest(job_ids) as i (id) order by i.id);
    v_span pgbaton.span;
    v_holder pgbaton.span;  -- the holder of the current batch; held_key is cleared at its first unfinished job
    v_holder_index integer;
    v_next_id bigint;
    v_next pgbaton.span;
    v_done pgbaton.span[] := '{}';
    v_remaining pgbaton.span[] := '{}';
    v_los bigint[] := '{}';
begin
    for v_span in
        select s.* from unnest(v_locked) as s where pgbaton._is_in_key_batch(s)
        order by s.queue_id, s.singleton_key collate "C", s.key_position
    loop
        v_next_id := v_span.lo;
        while v_next_id <= v_span.hi and v_ids[width_bucket(v_next_id, v_ids)] = v_next_id loop
            v_next_id := v_next_id + 1;
        end loop;
        if v_span.held_key is not null then
            continue when v_next_id = v_span.lo;
            v_holder := v_span;
            v_done := array_append(v_done, v_span);
            v_holder_index := cardinality(v_done);
        elsif (v_span.queue_id, v_span.singleton_key) is distinct from (v_holder.queue_id, v_holder.held_key) then
            continue;
        elsif v_next_id > v_span.lo then
            v_done := array_append(v_done, pgbaton._leased_part(v_span, v_span.lo, v_next_id - 1, v_holder, 'active'));
        end if;
        v_los := array_append(v_los, v_span.lo);
        continue when v_next_id > v_span.hi;

        -- The first job that is not done takes over the key and the lease.
        v_next := pgbaton._leased_part(v_span, v_next_id, v_next_id, v_holder, 'active');
        v_next.state := case when v_span.state = 'cancelling' then v_span.state else 'active' end;
        v_next.held_key := v_holder.held_key;
        v_next.slot := v_holder.slot;
        v_next.position := v_holder.position;
        v_remaining := array_append(v_remaining, v_next);
        if v_next_id < v_span.hi then
            v_span.lo := v_next_id + 1;
            v_span.key_position := v_next.key_position + 1;
            v_remaining := array_append(v_remaining, v_span);
        end if;
        v_holder.held_key := null;
        v_done[v_holder_index] := v_holder;
    end loop;
    delete from only pgbaton.span as s where s.lo = any (v_los);
    if cardinality(v_remaining) > 0 then
        insert into pgbaton.span select s.* from unnest(v_remaining) as s;
    end if;
    return v_done;
end;
$$;
