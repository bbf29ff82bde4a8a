-- Deletes the recorded failures that are not among those of this run, since their tasks have now succeeded, and the
-- notes of _note_leftover on jobs that have ended. Does nothing while another session is recording failures.
create or replace function pgbaton._clear_failures(at timestamptz, failed jsonb)
returns void
language plpgsql volatile
as $$
begin
    if not exists (select from pgbaton.upkeep_failure)
        or not pg_try_advisory_xact_lock(pgbaton._advisory_class('maintenance'), 2)
    then
        return;
    end if;
    delete from pgbaton.upkeep_failure as u
    where u.code <> 'leftover' and not failed ? u.name
        -- A failed row is retried only after ten minutes, so its failure is kept that long and two more, in case a run
        -- is late. A schedule is retried by every run.
        and (
            u.name !~ ' "' or u.name ~ '^schedule "' or u.failed_at not between at - interval '12 minutes' and at
        );
    delete from pgbaton.upkeep_failure as u where u.name = any (array(
        select n.name from pgbaton.upkeep_failure as n
        where case when n.code = 'leftover' then (pgbaton._live_span(split_part(n.name, ' ', 2)::bigint)).lo is null end
        for update skip locked
    ));
end;
$$;
