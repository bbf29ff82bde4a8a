-- Moves detached, never claimed jobs to the history with the resolution replaced. Their result names the replacement.
create or replace function pgbaton._archive_replaced(spans pgbaton.span[], replaced_by bigint)
returns void
language plpgsql volatile
as $$
begin
    if cardinality(spans) = 0 then
        return;
    end if;
    insert into pgbaton.job_report (job_id, day, result)
    select s.lo, s.day, jsonb_build_object('replaced_by', replaced_by) from unnest(spans) as s;
    perform pgbaton._archive(spans, 'unscheduled', 'replaced');
end;
$$;
