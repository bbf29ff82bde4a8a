-- How long after a job becomes claimable a standby of this rank checks for it; rank 0 is the worker that is woken. The
-- delays grow so that standbys make few checks, however many jobs arrive. Must stay inlinable.
create or replace function pgbaton._standby_delay(rank bigint)
returns interval
language sql immutable
as $$
    select case rank
        when 0 then interval '0'
        when 1 then interval '0.1 seconds'
        when 2 then interval '0.4 seconds'
        when 3 then interval '1.6 seconds'
        else interval '5 seconds'
    end
$$;
