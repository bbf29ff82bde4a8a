-- Detaches all spans that have this token, including recovered ones, in these queues (null for all).
create or replace function pgbaton._detach_claim(lease_token bigint, allowed_queue_ids integer[])
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_spans pgbaton.span[];
begin
    while v_spans is null loop
        select pgbaton._try_detach_spans(
            array_agg(s.lo), array_agg(s.hi), array_agg(s.lease_token), with_recovered => true
        )
        into v_spans
        from pgbaton.span as s
        where s.lease_token = _detach_claim.lease_token
            and (allowed_queue_ids is null or s.queue_id = any (allowed_queue_ids));
    end loop;
    return v_spans;
end;
$$;
