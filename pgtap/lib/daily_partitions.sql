-- The partitions that earlier versions made for a day, and that an upgraded database still has.
create function tap.add_day(day date) returns void
language plpgsql as $$
declare
    v_table text;
begin
    foreach v_table in array array['job', 'job_history', 'job_report', 'job_error'] loop
        execute format(
            'create table pgbaton.%I partition of pgbaton.%I for values from (%L) to (%L)',
            v_table || to_char(day, '_YYYYMMDD'), v_table, day, day + 1
        );
    end loop;
end;
$$;
