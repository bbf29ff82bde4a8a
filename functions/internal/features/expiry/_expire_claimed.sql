-- Expires the jobs of these newly leased spans that were past their deadline, and returns their queues; null if there
-- are none. The claim costs them no attempt, and their starts return to the rates.
create or replace function pgbaton._expire_claimed(spans pgbaton.span[])
returns integer[]
language plpgsql volatile
as $$
declare
    v_ids constant bigint[] := array(
        select j.id from unnest(spans) as s
        cross join lateral (
            select k.id from pgbaton.job as k where k.id between s.lo and s.hi and k.expires_at <= s.claimed_at offset 0
        ) as j
    );
    v_span pgbaton.span;
    v_expired pgbaton.span[];
begin
    if v_ids = '{}' then
        return null;
    end if;
    foreach v_span in array pgbaton._detach_jobs(v_ids, '{active}') loop
        v_span.attempt := v_span.attempt - 1;
        v_expired := array_append(v_expired, v_span);
    end loop;
    if pgbaton._has_dependencies_or_limits() then
        perform pgbaton._refund_unstarted(v_expired, true);
    end if;
    perform pgbaton._archive_expired(v_expired);
    return array(select distinct s.queue_id from unnest(v_expired) as s);
end;
$$;
