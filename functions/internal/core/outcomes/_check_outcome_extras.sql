-- Raises 22023 unless the outcomes are well-formed, and have a valid min_run_in and progress.
create or replace function pgbaton._check_outcome_extras(outcomes jsonb)
returns void
language plpgsql stable
as $$
declare
    v_problem text;
begin
    perform from pgbaton._outcome_groups(outcomes);
    begin
        select format('that of job %s is out of range or misplaced', o.job_id) into v_problem
        from jsonb_to_recordset(outcomes) as o (
            job_id bigint, outcome text, min_run_in interval, progress integer, events_count integer,
            claimed_at timestamptz
        )
        where o.progress not between 0 and 100 or o.events_count < 0 or o.min_run_in not between '0' and '100 years'
            or o.min_run_in is not null and o.outcome is distinct from 'failed';
    exception when data_exception then
        v_problem := pgbaton._conversion_error(sqlerrm);
    end;
    if v_problem is not null then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('outcomes has an invalid value: %s', v_problem),
            hint = 'progress is from 0 to 100, events_count is not negative, claimed_at is a timestamp, and '
                'min_run_in is an interval from 0 to 100 years, only with the outcome failed.';
    end if;
end;
$$;
