-- Whether any job is isolated. Reads no table if none ever was.
create or replace function pgbaton._has_cohorts()
returns boolean
language plpgsql volatile
as $$
begin
    if pg_sequence_last_value('pgbaton.cohort_seq') is null then
        return false;
    end if;
    return (select max(j.cohort) from pgbaton.suspect_job as j where j.cohort is not null) is not null;
end;
$$;
