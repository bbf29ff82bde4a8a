-- Names a queue, or one of its job types, in a headline.
create or replace function pgbaton._subject_text(queue text, job_type text default null)
returns text
language plpgsql immutable parallel safe
as $$
begin
    return concat(pgbaton._quoted(nullif(job_type, '')) || ' in ', 'queue ', pgbaton._quoted(queue));
end;
$$;
