-- Stores due, detached or new spans of one job each, in the given order. A job that has a key_position but no baton
-- takes its key if that is idle, and otherwise waits. The caller has the producer locks of such keys: without them, a
-- worker that finds no waiting job and a claim that finds the key held could both leave the job waiting.
-- Raises PB006 if the queue's policy allows no further job of a key.
create or replace function pgbaton._line_up(spans pgbaton.span[])
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_queue record;
    v_free_keys text[];
    v_ordinal integer;
    v_takes_key boolean[] := array_fill(false, array[cardinality(spans)]);
    v_span pgbaton.span;
    v_spans pgbaton.span[] := '{}';
    v_refused pgbaton.span[];
    v_ready_lanes integer[];
begin
    for v_queue in
        select k.queue_id as id, array_agg(k.singleton_key) as keys, array_agg(k.first) as firsts, sum(k.jobs) as jobs
        from (
            select s.queue_id, s.singleton_key, min(s.ordinality) as first, count(*) as jobs
            from unnest(spans) with ordinality as s
            where s.key_position is not null and s.held_key is null
            group by s.queue_id, s.singleton_key
        ) as k
        group by k.queue_id
    loop
        v_free_keys := pgbaton._free_keys(v_queue.id, v_queue.keys, has_baton_locks => false);
        for v_ordinal in
            select k.first from unnest(v_queue.keys, v_queue.firsts) as k (key, first)
            where (k.key in (select unnest(v_free_keys))) is true
        loop
            v_takes_key[v_ordinal] := true;
        end loop;
        perform
            cardinality(v_free_keys) > 0 and pgbaton._note_silent_producer(v_queue.id, v_now, false),
            cardinality(v_free_keys) < v_queue.jobs and pgbaton._note_silent_producer(v_queue.id, v_now, true);
    end loop;
    foreach v_span in array spans loop
        if v_takes_key[cardinality(v_spans) + 1] then
            v_span.held_key := v_span.singleton_key;
        end if;
        if v_span.key_position is null or v_span.held_key is not null then
            v_span.ready := true;
            v_span.position := nextval('pgbaton.position_seq');
            v_ready_lanes := array_append(v_ready_lanes, v_span.lane_id);
        else
            -- In a FIFO queue it keeps its position, so a retried job runs next. Under other policies it goes last.
            v_span.state := 'waiting';
            if v_span.policy is not null then
                v_span.key_position := nextval('pgbaton.position_seq');
            end if;
        end if;
        v_span.slot := pgbaton._slot(
            v_span.policy, v_span.state, v_span.claimed_at, v_span.attempt, v_span.held_key, v_span.lo
        );
        v_spans := array_append(v_spans, v_span);
    end loop;
    v_refused := pgbaton._insert_spans(v_spans, may_be_refused => true);
    if cardinality(v_refused) > 0 then
        raise exception using
            errcode = 'PB006',
            message = format('the policy now allows no further job of key "%s"', v_refused[1].singleton_key),
            hint = 'Wait until the other job of that key has finished.';
    end if;
    if v_ready_lanes is not null then
        perform pgbaton._wake_lanes(v_ready_lanes, may_announce => spans[1].state = 'pending');
    end if;
end;
$$;
