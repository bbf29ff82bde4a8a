-- Raises 40001 if a queue of these newly leased spans has limits but is not in limited_ids. It got its first limits
-- during the claim, which therefore took no permits.
create or replace function pgbaton._require_limits_seen(spans pgbaton.span[], limited_ids integer[])
returns void
language plpgsql volatile
as $$
declare
    v_queue text;
begin
    select q.name into v_queue
    from pgbaton.queue as q
    where q.id = any (array(select s.queue_id from unnest(spans) as s)) and q.is_limited
        and (q.id = any (limited_ids)) is not true;
    if found then
        raise exception using
            errcode = 'serialization_failure',
            message = format('limits were set on queue "%s" during this claim', v_queue),
            hint = 'Claim again.';
    end if;
end;
$$;
