-- Stores failures for health(). failed: an object of names, each with code and message, as _try_task returns it.
create or replace function pgbaton._maintain_record_failures(at timestamptz, failed jsonb)
returns jsonb
language plpgsql volatile
as $$
begin
    -- One writer at a time, without waiting, since the caller may be a claim. A skipped failure recurs in the next run.
    if failed = '{}' or not pg_try_advisory_xact_lock(pgbaton._advisory_class('maintenance'), 2) then
        return jsonb '{}';
    end if;
    insert into pgbaton.upkeep_failure as u (name, failed_since, failed_at, code, message)
    select f.name, at, at, f.failure ->> 'code', f.failure ->> 'message'
    from jsonb_each(failed) as f (name, failure)
    on conflict on constraint upkeep_failure_pkey do update
    set failed_at = excluded.failed_at, code = excluded.code, message = excluded.message;
    return jsonb '{}';
end;
$$;
