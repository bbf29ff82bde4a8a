-- The settings that a call names, as an object: each with its given value, or with null if reset or unlimited names it.
-- given: all arguments of the call, with null for those that it leaves out. reset: may also hold "all", for all that
-- are not named otherwise. The count of a rate stands for the whole rate. Raises 22023.
create or replace function pgbaton._named_changes(given jsonb, reset text[], unlimited text[], is_required boolean)
returns jsonb
language plpgsql stable
as $$
declare
    v_values constant jsonb := jsonb_strip_nulls(given);
    v_known constant text[] := array(select jsonb_object_keys(given - 'policy') order by 1);
    v_names text[];
    v_name text;
begin
    foreach v_name in array coalesce(reset, '{}') loop
        if (v_name = any (v_known) or v_name = 'all') is not true then
            raise exception using
                errcode = 'invalid_parameter_value',
                message = format('%s cannot be reset', coalesce(pgbaton._quoted(v_name), 'null')),
                hint = format('Reset %s or all.', array_to_string(v_known, ', '));
        end if;
    end loop;
    foreach v_name in array coalesce(unlimited, '{}') loop
        if (v_name = any (v_known) and v_name in ('max_attempts', 'max_running', 'rate_count')) is not true then
            raise exception using
                errcode = 'invalid_parameter_value',
                message = format('%s cannot be unlimited', coalesce(pgbaton._quoted(v_name), 'null')),
                hint = 'Only the max_attempts of a queue can, and the max_running and rate_count of a tenant.';
        end if;
    end loop;
    v_names := array(select unnest(reset) union select unnest(unlimited));
    v_names := array(
        select k.name from unnest(v_known) as k (name)
        where k.name = any (v_names) or substring(k.name from '.*rate_') || 'count' = any (v_names)
    );
    select min(n.name) into v_name from unnest(v_names) as n (name)
    where v_values ? n.name or n.name = any (reset) and n.name = any (unlimited);
    if v_name is not null then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('%s is both set and removed', v_name),
            hint = 'Give it a value, reset it, or make it unlimited, but only one of these.';
    elsif 'all' = any (reset) then
        v_names := v_known;
    elsif is_required and v_names = '{}' and v_values = '{}' then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'no limit is named',
            hint = 'Pass a limit, or name those to remove in reset. reset => ''{all}'' removes them all.';
    end if;
    return coalesce((select jsonb_object_agg(n.name, null::text) from unnest(v_names) as n (name)), '{}') || v_values;
end;
$$;
