-- Raises PB006 for the job of a list whose on_duplicate is error.
create or replace function pgbaton._refuse_duplicate(queue pgbaton.queue, dedup_id text)
returns void
language plpgsql volatile
as $$
begin
    raise exception using
        errcode = 'PB006',
        message = format('queue "%s" has a job with dedup_id "%s"', queue.name, dedup_id),
        hint = 'Omit on_duplicate to get the earlier job''s id with the outcome "duplicate".';
end;
$$;
