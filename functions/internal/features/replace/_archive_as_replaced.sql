-- Moves detached, never claimed jobs to the history with the resolution replaced. Their results name the replacements.
create or replace function pgbaton._archive_as_replaced(spans pgbaton.span[], replaced_by bigint[])
returns void
language plpgsql volatile
as $$
begin
    insert into pgbaton.job_report (job_id, day, result)
    select s.lo, s.day, jsonb_build_object('replaced_by', replaced_by[s.ordinality])
    from unnest(spans) with ordinality as s;
    perform pgbaton._archive(spans, 'unscheduled', 'replaced');
end;
$$;
