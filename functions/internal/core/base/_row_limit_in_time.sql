-- The row limit of a maintenance statement that cannot stop halfway: max_rows, and proportionally fewer when the
-- _time_left is under ten seconds. Only the _batch_divisor takes it below 16.
create or replace function pgbaton._row_limit_in_time(max_rows integer)
returns integer
language sql volatile
as $$
    select greatest(1, least(max_rows, greatest(
        16, max_rows * coalesce(date_part('epoch', pgbaton._time_left()) / 10, 1)
    ))::integer / pgbaton._batch_divisor())
$$;
