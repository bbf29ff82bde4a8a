-- Deletes a chunk's stored rows from pgbaton.job, given the bounds of its spans. Does nothing if they are null.
create or replace function pgbaton._delete_stored_jobs(los bigint[], his bigint[])
returns void
language plpgsql volatile
as $$
begin
    delete from pgbaton.job as j
    where j.id = any (array(
        select g.id from unnest(los, his) as s (lo, hi)
        cross join lateral generate_series(s.lo, s.hi) as g (id)
    ));
end;
$$;
