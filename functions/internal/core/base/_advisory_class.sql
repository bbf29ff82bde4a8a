-- The first key of an advisory lock, by its purpose. Must stay inlinable, so that it folds to a constant.
create or replace function pgbaton._advisory_class(name text)
returns integer
language sql immutable parallel safe
as $$
    -- 1885823585 is the bytes "pgba".
    select 1885823585 + case name
        when 'maintenance' then 0  -- tasks that one session does at a time
        when 'queue policy' then 1  -- shared by producers, exclusive for a change of the queue
        when 'inbox dedup' then 3  -- writers of enqueue_inbox with dedup ids; shared by spark_commit
        when 'inbox keys' then 4  -- writers of enqueue_inbox with keys; shared if they are partitioned and sorted
        when 'queue limits' then 5  -- shared by claims, exclusive for a change of the limits
        when 'key limit' then 6  -- finishing a job against finding its key full, by stripe; never waited for
        when 'queue change' then 7  -- calls that change or drop a queue
        when 'queue drain' then 8  -- a change of the queue is waiting for workers, so claims skip the queue
        when 'unseen key' then 9  -- replaces a row of key_lock that the producer's snapshot cannot see
        when 'key pause' then 11  -- held only while pause_xid_seq is raised
        when 'list claim' then 12  -- a claim that may take a waiting list; never waited for
        when 'later job' then 13  -- shared by transactions that set a due time; never waited for
        when 'silent producer' then 14  -- shared by producers whose keyed job notifies nobody; never waited for
        when 'row gate' then 15  -- shared by producers that share a queue's row; see _await_queue_row
        when 'map queues' then 16  -- adds a bit to map_queue_seq
        else name::integer  -- raises; a null class would silently lock nothing
    end
$$;
