-- Archives, as expired, the failed jobs that are past their queue's dead_letter_retention. Leaves out those that hold a
-- key or that other jobs wait for. names: job ids.
create or replace function pgbaton._maintain_expire_dead_letters(at timestamptz, names text[] default null)
returns jsonb
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(10000);
    v_spans pgbaton.span[];
begin
    if names is null then
        return jsonb_build_object('rows', pgbaton._found_rows(v_max_rows, array(
            select g.id::text
            from pgbaton.queue as q
            -- span_due_idx returns each queue's oldest failures first.
            cross join lateral (
                select n.lo, n.hi from only pgbaton.span as n
                where n.queue_id = q.id and n.state = 'failed' and not n.ready and n.run_at is null
                    and n.held_key is null and n.changed_at < pgbaton._add_interval(at, -q.dead_letter_retention)
                    and not exists (
                        select from pgbaton.job_edge as e
                        inner join pgbaton.job_wait as w on w.child_id = e.child_id
                        where e.parent_id = n.lo
                    )
                limit v_max_rows
                for update skip locked
            ) as s
            cross join lateral generate_series(s.lo, s.hi) as g (id)
            where q.dead_letter_retention is not null
            limit v_max_rows
        )));
    end if;
    v_spans := pgbaton._detach_jobs(names::bigint[], array['failed']::pgbaton.job_state[]);
    perform pgbaton._archive(v_spans, 'failed', 'expired');
    return jsonb_build_object(
        'dead_letters_expired', (select coalesce(sum(s.hi - s.lo + 1), 0) from unnest(v_spans) as s)
    );
end;
$$;
