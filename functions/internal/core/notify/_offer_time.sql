-- How long other claims leave the capacity of a limit to an idle worker, once it has been woken or was due to poll. A
-- worker that takes longer misses this offer, and gets another after it has registered again. Must stay inlinable.
create or replace function pgbaton._offer_time()
returns interval
language sql immutable
as $$
    select interval '0.2 seconds'
$$;
