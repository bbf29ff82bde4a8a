-- The first permits of a limit that have an unused unit and a number greater than above; no more than most. Locks
-- nothing.
create or replace function pgbaton._free_permits(
    of_limit pgbaton.queue_limit, above integer, most bigint
)
returns pgbaton.permit[]
language plpgsql volatile
as $$
begin
    return array(
        select h::pgbaton.permit
        -- Read the clock after the snapshot. With an earlier time, a permit that another claim has used since would
        -- look as if the clock had been set back, and would count as free.
        from (select pgbaton._now() as at offset 0) as t
        cross join lateral pgbaton._permits(of_limit, t.at) as h
        where h.no > above and h.no <= of_limit.permits and h.used < h.units
        limit most
    );
end;
$$;
