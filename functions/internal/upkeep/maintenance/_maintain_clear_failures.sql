-- Deletes the recorded failures that are not among those of this run, since their tasks have now succeeded. Does
-- nothing while another session is recording failures.
create or replace function pgbaton._maintain_clear_failures(at timestamptz, failed jsonb)
returns jsonb
language plpgsql volatile
as $$
begin
    if not exists (select from pgbaton.upkeep_failure)
        or not pg_try_advisory_xact_lock(pgbaton._advisory_class('maintenance'), 2)
    then
        return jsonb '{}';
    end if;
    delete from pgbaton.upkeep_failure as u
    where not failed ? u.name
        -- A failed row is retried only after ten minutes, so its failure is kept that long and two more, in case a run
        -- is late. A schedule is retried by every run.
        and (
            u.name !~ ' "' or u.name ~ '^schedule "' or u.failed_at not between at - interval '12 minutes' and at
        );
    return jsonb '{}';
end;
$$;
