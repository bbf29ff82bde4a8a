-- Whether parts and fingerprint match the recorded run. Fingerprints are compared only if both are known.
create or replace function pgbaton._is_same_run(run pgbaton.enqueue_run, parts integer, fingerprint text)
returns boolean
language sql immutable parallel safe
as $$
    select run.parts = parts and coalesce(run.fingerprint = fingerprint, true)
$$;
