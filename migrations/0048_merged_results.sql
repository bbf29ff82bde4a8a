-- Functions and a view that existed only because a result could not gain a column, or that others cover.
alter type pgbaton.queue_info add attribute longest_wait interval, add attribute max_lost_leases integer;
drop function if exists pgbaton.list_queue_settings, pgbaton.tenant_failures, pgbaton.spark_gc;
drop function if exists pgbaton.complete_and_claim;
drop type if exists pgbaton.next_job;
drop view if exists pgbaton.spark_deadline_inbox;
