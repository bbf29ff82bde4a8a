-- Only complete_and_claim returned it.
drop type if exists pgbaton.next_job;
