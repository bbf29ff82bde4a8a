-- A new lane need not count the lanes of its queue, and a schedule finds those of its key.
-- locks: lane, schedule
alter table pgbaton.lane add column other_ids integer;
create index lane_other_ids_idx on pgbaton.lane (queue_id, (id < 0), other_ids) where other_ids is not null;

drop index pgbaton.schedule_queue_id_idx;
create index schedule_key_idx on pgbaton.schedule (queue_id, coalesce(singleton_key, ''));
