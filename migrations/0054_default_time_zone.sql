-- A schedule can follow its application's time zone. Stored schedules keep theirs.
-- locks: schedule
alter table pgbaton.schedule add column has_default_zone boolean not null default false;
