-- Those of the ids that are in none of the spans.
create or replace function pgbaton._ids_outside(job_ids bigint[], spans pgbaton.span[])
returns bigint[]
language sql immutable parallel safe
as $$
    select array(
        select i.id from unnest(job_ids) as i (id)
        -- "not in" is planned as a hash, which avoids comparing every id with every span.
        where i.id not in (
            select g.id from unnest(spans) as s cross join lateral generate_series(s.lo, s.hi) as g (id)
        )
    )
$$;
