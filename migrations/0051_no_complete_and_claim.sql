-- report_and_claim does all that this did.
drop function if exists pgbaton.complete_and_claim;
drop type if exists pgbaton.next_job;
