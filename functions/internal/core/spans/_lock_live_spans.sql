-- Locks, in id order, the spans of those jobs that are live. If states is not null, locks only spans that are in one of
-- them and are not reserved.
create or replace function pgbaton._lock_live_spans(job_ids bigint[], states pgbaton.job_state[] default null)
returns void
language plpgsql volatile
as $$
declare
    v_spans constant pgbaton.span[] := array(select pgbaton._live_span(i.id) from unnest(job_ids) as i (id));
begin
    perform from pgbaton.span as s
    -- Both ends, because ready_span is indexed by hi and the others by lo.
    where s.lo = any (array(select l.lo from unnest(v_spans) as l))
        and s.hi = any (array(select l.hi from unnest(v_spans) as l))
        and (states is null or s.state = any (states)
            and not pgbaton._is_reserved(s.state, s.lease_token, s.queue_id, s.singleton_key))
    order by s.lo
    for update;
end;
$$;
