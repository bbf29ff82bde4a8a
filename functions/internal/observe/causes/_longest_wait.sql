-- How long a job may wait for a worker before health() warns: the parameter pgbaton.longest_wait, or else the value
-- stored by set_setting, or else 15 minutes. Null if the parameter is not a positive interval with units.
create or replace function pgbaton._longest_wait()
returns interval
language plpgsql stable
as $$
declare
    v_parameter constant text := nullif(current_setting('pgbaton.longest_wait', true), '');
begin
    if not pgbaton._has_units(v_parameter) then
        return null;
    end if;
    return pgbaton._positive_interval(coalesce(
        v_parameter,
        (select s.value from pgbaton.setting as s where s.queue_id = 0 and s.name = 'longest_wait'),
        '15 minutes'
    ));
end;
$$;
