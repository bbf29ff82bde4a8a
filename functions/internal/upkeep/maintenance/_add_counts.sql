-- Adds two JSON objects of counts, key by key.
create or replace function pgbaton._add_counts(counts jsonb, more jsonb)
returns jsonb
language sql immutable parallel safe
as $$
    select counts || coalesce(
        jsonb_object_agg(f.name, coalesce((counts ->> f.name)::bigint, 0) + f.count::bigint), '{}'
    )
    from jsonb_each_text(more) as f (name, count)
$$;
