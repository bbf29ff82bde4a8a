-- Forgets locked answers. One is deleted unless it has a job, or an id that on_removed still needs.
-- with_ids: forgets those ids too.
create or replace function pgbaton._forget_answers(addresses tid[], with_ids boolean)
returns void
language plpgsql volatile
as $$
begin
    delete from pgbaton.answer as a
    where a.ctid = any (addresses) and (with_ids or a.row_id is null) and not exists (
        select from pgbaton.job as j where j.id = coalesce(a.job_id, pgbaton._live_job_of(a)) offset 0
    );
    update pgbaton.answer as a
    set values_hash = null, corrected_hash = null, result = null, row_id = case when not with_ids then a.row_id end
    where a.ctid = any (addresses);
end;
$$;
