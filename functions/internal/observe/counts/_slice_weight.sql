-- How many rows one row stands for, when reading _time_slices stopped in last_turn. That slice may be cut short or be a
-- single burst, so it stands only for itself. Must stay inlinable.
create or replace function pgbaton._slice_weight(turn integer, last_turn integer, slices integer)
returns double precision
language sql immutable parallel safe
as $$ select case when turn = last_turn then 1 else (slices - 1)::float8 / last_turn end $$;
