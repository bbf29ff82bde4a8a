-- Which jobs a search walks through: 'ids' (those that the filter lists), 'failed' (dead letters, by time of failure),
-- 'leased' (jobs that workers hold) or 'all' (every job, by id).
create or replace function pgbaton._search_kind(filter jsonb)
returns text
language sql immutable parallel safe
as $$
    select case
        when pg_catalog.jsonb_typeof(filter -> 'ids'::text) = 'array'::text then 'ids'::text
        when filter -> 'states'::text = '["failed"]'::jsonb then 'failed'::text
        when filter -> 'states'::text <@ '["active", "cancelling"]'::jsonb then 'leased'::text
        else 'all'::text
    end
$$;
