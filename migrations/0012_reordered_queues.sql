-- Marks the FIFO queues in which a job may stand ahead of its key's holder.
-- locks: queue
alter table pgbaton.queue add column is_reordered boolean not null default false;

update pgbaton.queue set is_reordered = true
where policy = 'fifo' and on_exhausted = 'block' and id in (
    select s.queue_id from pgbaton.span as s
    where s.singleton_key is not null and s.held_key is null and s.claimed_at is not null
);
