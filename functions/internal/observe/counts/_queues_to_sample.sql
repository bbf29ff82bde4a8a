-- The ids of those of these queues (null: all) that have no sample of the minute of at.
create or replace function pgbaton._queues_to_sample(queue_ids integer[], at timestamptz)
returns integer[]
language plpgsql stable
as $$
declare
    v_start constant timestamptz := date_bin('1 minute', at, 'epoch');
    v_minute constant integer := pgbaton._sample_minute(at);
begin
    return array(
        select q.id from pgbaton.queue as q
        where (queue_ids is null or q.id = any (queue_ids)) and not exists (
            select from pgbaton.queue_sample as s
            where s.queue_id = q.id and s.minute = v_minute and date_bin('1 minute', s.sampled_at, 'epoch') = v_start
            offset 0
        )
        order by q.id
    );
end;
$$;
