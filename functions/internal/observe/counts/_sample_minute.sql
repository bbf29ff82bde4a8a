-- The place in a queue's ring of samples for this time: its minute of the UTC day.
create or replace function pgbaton._sample_minute(at timestamptz)
returns integer
language sql stable
as $$ select (floor(extract(epoch from at) / 60) % 1440)::integer $$;
