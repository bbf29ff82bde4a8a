-- The names of the rows that failed recently and are not tried now. The period is under ten minutes, so that the tenth
-- run after a failure tries the row again.
create or replace function pgbaton._maintain_list_failed_rows(at timestamptz)
returns jsonb
language plpgsql volatile
as $$
begin
    return jsonb_build_object('names', array(
        select u.name from pgbaton.upkeep_failure as u
        where u.name ~ ' "' and u.failed_at between at - interval '9 minutes' and at
    ));
end;
$$;
