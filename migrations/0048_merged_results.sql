-- Functions and a view that existed only because a result could not gain a column, or that nothing needs.
alter type pgbaton.queue_info add attribute longest_wait interval, add attribute max_lost_leases integer;
drop function if exists pgbaton.complete_and_claim, pgbaton.list_queue_settings, pgbaton.tenant_failures, pgbaton.spark_gc;
drop view if exists pgbaton.spark_deadline_inbox;
