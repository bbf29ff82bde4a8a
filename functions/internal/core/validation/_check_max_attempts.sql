-- Raises 22023 unless max_attempts is null or from 1 to 1,000,000,000. Extra attempts have the same bound, so their sum
-- fits in an integer. null_means: what null stands for, for the hint.
create or replace function pgbaton._check_max_attempts(max_attempts integer, null_means text)
returns void
language plpgsql immutable parallel safe
as $$
begin
    if max_attempts not between 1 and 1000000000 then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('max_attempts is %s', max_attempts),
            hint = format('Pass 1 to 1000000000, or null for %s.', null_means);
    end if;
end;
$$;
