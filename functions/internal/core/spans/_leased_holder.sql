-- The running job of a key if it has this lease, otherwise null. Volatile, so that it sees a claim that committed while
-- its caller waited for a lock.
create or replace function pgbaton._leased_holder(queue_id integer, singleton_key text, lease_token bigint)
returns pgbaton.span
language plpgsql volatile
as $$
declare
    v_span pgbaton.span;
begin
    select s.* into v_span from only pgbaton.span as s
    where s.queue_id = _leased_holder.queue_id and s.singleton_key = _leased_holder.singleton_key and s.slot = 0;
    return case when v_span.lease_token = lease_token and v_span.state in ('active', 'cancelling') then v_span end;
end;
$$;
