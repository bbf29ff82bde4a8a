-- Claims leave the capacity of a limit to an idle worker whose job is first.
-- locks: sleeper
alter table pgbaton.sleeper add column limited_ids integer[], add column expected_by timestamptz;
