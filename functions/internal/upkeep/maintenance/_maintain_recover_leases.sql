-- Claim task: recovers the jobs whose lease has expired. If the oldest max_spans spans are not all, the other queues
-- share as many again.
-- only_lo: if not null, only the span that begins with this job.
create or replace function pgbaton._maintain_recover_leases(
    at timestamptz, since timestamptz, max_spans integer, only_lo bigint
)
returns jsonb
language plpgsql volatile
as $$
declare
    v_spans pgbaton.span[] := pgbaton._detach_expired_leases(since, at, max_spans, null, only_lo);
    v_queue record;
begin
    if only_lo is null and cardinality(v_spans) = max_spans then
        -- No index finds leases by queue, but there are only as many as the workers held.
        for v_queue in
            select s.queue_id as id, min(s.lease_until) as first_at, count(*) over ()::integer as queues
            from pgbaton.held_span as s
            where s.lease_until >= since and s.lease_until < at
                and s.queue_id <> (select mode() within group (order by u.queue_id) from unnest(v_spans) as u)
            group by s.queue_id
            order by 2
            limit max_spans
        loop
            v_spans := v_spans || pgbaton._detach_expired_leases(
                v_queue.first_at, at, greatest(max_spans / v_queue.queues, 1), array[v_queue.id]
            );
        end loop;
    end if;
    return jsonb_build_object('recovered', pgbaton._recover(v_spans, 'the lease ended'));
end;
$$;
