-- Those jobs of these detached spans that have now reached their queue's max_lost_leases, and ran alone. A job may have
-- died beside the one at fault if its worker holds another, or has lost another since the claim. So call this after
-- the losses are in lost_attempt.
create or replace function pgbaton._crashing_jobs(spans pgbaton.span[])
returns bigint[]
language plpgsql volatile
as $$
begin
    return array(
        select s.lo from unnest(spans) as s
        where case when s.lo = s.hi and pgbaton._reaches_max_lost_leases(s.lo, s.queue_id, 0) then
            not exists (select from pgbaton.held_span as h where h.worker_id = s.worker_id)
            and not exists (
                select from pgbaton.queue as q
                cross join lateral (
                    select from pgbaton.lost_attempt as a
                    where a.queue_id = q.id and a.lost_at >= s.claimed_at and a.worker_id = s.worker_id
                        and a.job_id <> s.lo
                    offset 0
                ) as a
            )
        end
    );
end;
$$;
