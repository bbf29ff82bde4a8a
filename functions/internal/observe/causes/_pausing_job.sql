-- The live job whose outcome asked for the latest timed pause of a tenant (empty: of the whole queue); otherwise null.
-- Reads the queue's latest 1,000 audit entries of such pauses.
create or replace function pgbaton._pausing_job(queue pgbaton.queue, tenant text)
returns bigint
language plpgsql volatile
as $$
declare
    v_job_id bigint;
begin
    if (
        select p.snoozed_since from pgbaton.timed_pause as p
        where p.queue_id = (queue).id and p.tenant = _pausing_job.tenant
        order by p.queue_id desc, p.tenant desc, p.ends_at desc
        limit 1
    ) is null then
        return null;
    end if;
    select a.job_id into v_job_id
    from (
        select n.id, n.job_id, n.action, n.reason from pgbaton.audit as n
        where n.queue = (_pausing_job.queue).name
            and (n.job_id is not null and n.action in ('pause_tenant', 'pause_queue')) is true
        order by n.id desc
        limit 1000
    ) as a
    where tenant = case when a.action = 'pause_queue' then '' else substring(a.reason from '^(.*) for ') end
    order by a.id desc
    limit 1;
    return case when (pgbaton._live_span(v_job_id)).queue_id = (queue).id then v_job_id end;
end;
$$;
