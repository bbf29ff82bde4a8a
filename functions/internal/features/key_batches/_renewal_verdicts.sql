-- The verdict for each job of extend_leases or start_jobs. spans: those that the call renewed. locked: the result of
-- _lock_leased_spans if the lease has key batches, otherwise null. A reserved job gets paused if its queue or key is
-- paused, and lease_lost if its reservation has lapsed.
create or replace function pgbaton._renewal_verdicts(
    job_ids bigint[], spans pgbaton.span[], locked pgbaton.span[], lease_token bigint
)
returns setof pgbaton.verdict
language plpgsql volatile
as $$
declare
    v_ids bigint[];
    v_verdicts text[];
begin
    if locked is null then
        return query select * from pgbaton._verdicts(job_ids, spans, lease_token, 'cancel_requested');
        return;
    end if;
    if not pgbaton._is_read_committed() then
        perform pgbaton._require_pauses_seen(array_agg(s.queue_id), array_agg(s.singleton_key))
        from unnest(locked) as s where s.state = 'waiting';
    end if;
    select array_agg(g.id order by g.id), array_agg(h.verdict order by g.id) into v_ids, v_verdicts
    from (
        select s.lo, s.hi, case
            when s.state = 'cancelling' then 'cancel_requested'
            when s.state = 'active' then 'ok'
            when not pgbaton._is_reserved(s.state, s.lease_token, s.queue_id, s.singleton_key) then 'lease_lost'
            when (select q.is_paused from pgbaton.queue as q where q.id = s.queue_id) or exists (
                select from pgbaton.paused_key as k where k.queue_id = s.queue_id and k.singleton_key = s.singleton_key
                offset 0
            ) then 'paused'
            else 'ok'
        end as verdict
        from unnest(locked) as s
    ) as h
    cross join lateral generate_series(h.lo, h.hi) as g (id);
    return query
    select i.ordinal::integer, i.id, case
        when v_ids[width_bucket(i.id, v_ids)] = i.id then v_verdicts[width_bucket(i.id, v_ids)]
        else pgbaton._refusal_reason(i.id, lease_token)
    end
    from unnest(job_ids) with ordinality as i (id, ordinal);
end;
$$;
