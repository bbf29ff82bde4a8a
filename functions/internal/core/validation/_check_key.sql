-- Raises PB005 for a FIFO job without a key, 22023 for a key that is empty or longer than 1024 bytes, and PB003 for a
-- key in a standard queue that does not take keys as labels.
-- row_no: the job's number in a list, for messages.
create or replace function pgbaton._check_key(queue pgbaton.queue, singleton_key text, row_no bigint default null)
returns void
language plpgsql stable
as $$
begin
    if queue.policy = 'fifo' and coalesce(singleton_key, '') = '' then
        raise exception using
            errcode = 'PB005',
            message = format('FIFO queues require a singleton_key (queue "%s"%s)', queue.name, ', row ' || row_no),
            hint = 'Pass the entity whose jobs must stay in order, for example an order number.';
    end if;
    if singleton_key = '' or octet_length(singleton_key) > 1024 then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('singleton_key%s is empty or longer than 1024 bytes', ' ' || row_no),
            hint = 'Pass null for an unordered job, or a shorter key such as a digest.';
    elsif queue.policy = 'standard' and singleton_key is not null then
        if not pgbaton._are_labels(queue, 'keys') then
            raise exception using
                errcode = 'PB003',
                column = 'singleton_key',
                message = format('a job has a key, which queue "%s" would ignore', queue.name),
                hint = format(
                    'To run the jobs of each key in order, call pgbaton.set_fifo_mode(%1$L, true). '
                    'If keys are only labels, call pgbaton.set_fifo_mode(%1$L, false).', queue.name
                );
        end if;
    end if;
end;
$$;
