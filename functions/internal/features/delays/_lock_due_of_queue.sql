-- Locks the oldest max_spans spans without a tenant that are due in a queue from due_from to at, and returns their
-- first ids in the order of span_due_idx. Skips up to four times as many locked spans.
-- That index does not begin with the queue, so the due times come from span_due_minute_idx.
create or replace function pgbaton._lock_due_of_queue(
    queue_id integer, due_from timestamptz, at timestamptz, max_spans integer
)
returns setof bigint
language plpgsql volatile
rows 10
as $$
declare
    v_missing integer := max_spans;
    v_run_at timestamptz;
    v_count integer;
begin
    for v_page in 1 .. 5 loop
        for v_run_at in
            select distinct f.run_at from (
                select n.run_at
                from unnest(array['pending', 'retry', 'unknown_retry']::pgbaton.job_state[]) as t (state)
                cross join lateral (
                    select s.run_at from only pgbaton.span as s
                    where s.queue_id = _lock_due_of_queue.queue_id and s.state = t.state and not s.ready
                        and s.lease_until is null and least(s.lane_id, 0) = 0 and s.run_at between due_from and at
                        and pgbaton._due_minute(s.run_at) between pgbaton._due_minute(due_from) and at
                    order by pgbaton._due_minute(s.run_at), s.run_at
                    limit max_spans
                ) as n
                order by 1
                limit max_spans
            ) as f
            order by 1
        loop
            return query
            select s.lo from only pgbaton.span as s
            where not s.ready and s.state in ('pending', 'retry', 'unknown_retry')
                and s.run_at = v_run_at and s.queue_id = _lock_due_of_queue.queue_id and s.lane_id > 0
            order by s.changed_at, s.lo
            limit v_missing
            for update skip locked;
            get diagnostics v_count = row_count;
            v_missing := v_missing - v_count;
            exit when v_missing = 0;
        end loop;
        exit when v_missing = 0 or not found;
        due_from := v_run_at + interval '1 microsecond';
    end loop;
end;
$$;
