-- Checks the dependencies of a job, and returns the distinct ids of after in their order. ordinals: its parents within
-- the same list. row_no: its number in a list, for messages. Raises 22023.
create or replace function pgbaton._check_after(
    after bigint[], on_failed text, ordinals integer[] default null, row_no bigint default null
)
returns bigint[]
language plpgsql immutable parallel safe
as $$
begin
    if array_ndims(after) > 1 or array_position(after, null) is not null
        or array_position(ordinals, null) is not null then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = concat('after contains a null or is not a one-dimensional array', ' (row ' || row_no || ')'),
            hint = 'Pass the ids of the jobs that it waits for, ''{}'' for none.';
    end if;
    if on_failed is null or on_failed not in ('wait', 'cancel', 'run') then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = concat('on_failed is ', coalesce(pgbaton._quoted(on_failed), 'null'), ' (row ' || row_no || ')'),
            hint = 'Pass ''wait'' (the default), ''cancel'' or ''run''.';
    end if;
    if on_failed <> 'wait' and coalesce(cardinality(after), 0) + coalesce(cardinality(ordinals), 0) = 0 then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = concat('on_failed is given without after', ' (row ' || row_no || ')'),
            hint = 'on_failed decides what happens when a job listed in after does not complete. Pass after as well.';
    end if;
    if coalesce(cardinality(after), 0) + coalesce(cardinality(ordinals), 0) > 100000 then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format(
                'after names %s jobs%s', cardinality(after) + coalesce(cardinality(ordinals), 0),
                ' (row ' || row_no || ')'
            ),
            hint = 'A job can wait for at most 100,000 jobs. Split them among intermediate jobs and wait for those.';
    end if;
    if coalesce(cardinality(after), 0) < 2 then
        return coalesce(after[:], '{}');
    end if;
    return array(select a.id from unnest(after) with ordinality as a (id, no) group by a.id order by min(a.no));
end;
$$;
