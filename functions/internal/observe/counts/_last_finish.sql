-- When the last job before a stream offset finished, in microseconds; null if none did in the hour before its time.
create or replace function pgbaton._last_finish(upto jsonb)
returns bigint
language plpgsql stable
as $$
begin
    return (select pgbaton._micros(max(e.ended_at)) from pgbaton._finished_between(upto - 'xid', upto) as e);
end;
$$;
