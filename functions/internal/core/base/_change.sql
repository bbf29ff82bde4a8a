-- Describes the change of one setting, such as "max_attempts from 20 to 5"; null if the values are equal.
create or replace function pgbaton._change(name text, old_value anycompatible, new_value anycompatible)
returns text
language sql stable
as $$
    select case when old_value is distinct from new_value then format(
        '%s from %s to %s', name, coalesce(pgbaton._truncate_text(old_value::text, 200), 'none'),
        coalesce(pgbaton._truncate_text(new_value::text, 200), 'none')
    ) end
$$;
