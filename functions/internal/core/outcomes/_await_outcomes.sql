-- Polls until all jobs have finished or max_wait has passed, and returns the outcomes so far. Reads them as a monitor
-- if result_header is null, otherwise through _own_outcomes. Raises 22004, 22023, 2202E or 55000.
create or replace function pgbaton._await_outcomes(job_ids bigint[], max_wait interval, result_header jsonb)
returns setof pgbaton.job_outcome
language plpgsql volatile
as $$
declare
    v_ids constant bigint[] := array(select distinct i.id from unnest(job_ids) as i (id));
    v_left double precision := extract(epoch from max_wait);
    v_pause double precision := 0.01;
    v_outcomes pgbaton.job_outcome[];
begin
    perform pgbaton._check_duration('max_wait', max_wait);
    if (max_wait <= '1 day') is not true then
        raise exception using
            errcode = case when max_wait is null then 'null_value_not_allowed' else 'invalid_parameter_value' end,
            message = format('max_wait is %s', coalesce(max_wait::text, 'null')),
            hint = 'Pass at most 1 day, and call again to wait longer.';
    end if;
    loop
        v_outcomes := case
            when result_header is null then array(select o from pgbaton.job_outcomes(job_ids) as o)
            else array(select o from pgbaton._own_outcomes(job_ids, result_header) as o)
        end;
        exit when v_left <= 0 or cardinality(v_outcomes) = cardinality(v_ids);
        if not pgbaton._is_read_committed() then
            raise exception using
                errcode = 'object_not_in_prerequisite_state',
                message = 'this transaction cannot see jobs that finish after its snapshot',
                hint = 'Wait in a READ COMMITTED transaction.';
        end if;
        v_pause := least(v_pause, v_left);
        perform pg_sleep(v_pause);
        v_left := v_left - v_pause;
        v_pause := least(v_pause * 1.5, 0.5);
    end loop;
    return query select * from unnest(v_outcomes);
end;
$$;
