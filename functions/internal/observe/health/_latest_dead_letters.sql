-- The dead letters of a queue that failed last. Must stay inlinable.
create or replace function pgbaton._latest_dead_letters(queue_id integer, max_rows integer)
returns table (lo bigint, changed_at timestamptz)
language sql stable
as $$
    select s.lo, s.changed_at from only pgbaton.span as s
    where s.queue_id = _latest_dead_letters.queue_id and s.state = 'failed' and not s.ready and s.run_at is null
    order by s.run_at desc, s.queue_id desc, s.changed_at desc, s.lo desc
    limit max_rows
$$;
