-- An array of one entry for setting_change.changed_values, or of none if the values are equal. A value is a text, a
-- duration, or both for a rate.
create or replace function pgbaton._changed_value(
    setting text, old_text text, old_duration interval, new_text text, new_duration interval
)
returns jsonb
language plpgsql immutable
as $$
begin
    return case when (old_text, old_duration) is not distinct from (new_text, new_duration) then '[]'
    else jsonb_build_array(jsonb_strip_nulls(jsonb_build_object(
        'setting', setting,
        'from', jsonb_build_object('text', left(old_text, 200), 'seconds', extract(epoch from old_duration)),
        'to', jsonb_build_object('text', left(new_text, 200), 'seconds', extract(epoch from new_duration))
    ))) end;
end;
$$;
