-- The arguments of find_jobs for a filter. Its null values are left out.
create or replace function pgbaton._job_search(filter jsonb)
returns jsonb
language plpgsql immutable parallel safe
as $$
begin
    return jsonb_build_object('filter', jsonb_strip_nulls(filter));
end;
$$;
