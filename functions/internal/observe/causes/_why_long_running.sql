-- The advice on a job that has been running for longer than longest_wait; otherwise null.
create or replace function pgbaton._why_long_running(span pgbaton.span)
returns text
language plpgsql volatile
as $$
begin
    return case when span.state = 'active' and span.claimed_at < pgbaton._long_ago(pgbaton._now()) then concat(
        'It has run for longer than pgbaton.longest_wait',
        (select ', and the rest of its key waits' from pgbaton._next_in_key(span.queue_id, span.held_key)),
        '. If its handler hangs, restart the worker so that the job runs again, and give the handler a timeout.'
    ) end;
end;
$$;
