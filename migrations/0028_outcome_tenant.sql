-- Adds the tenant to the outcomes of a run.
alter type pgbaton.run_outcome add attribute tenant text;
