-- Maintenance also searches for key holders and dependent jobs whose events were lost.
-- locks: heal_place
alter table pgbaton.heal_place add column cursors jsonb not null default '{}';
