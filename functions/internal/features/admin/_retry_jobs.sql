-- Retries and audits, in bulk, those of a queue's failed jobs that cannot conflict with another job of their key, and
-- returns their ids. The caller has locked the jobs and removed superseded ones, and calls retry_job for the rest.
create or replace function pgbaton._retry_jobs(queue text, job_ids bigint[], extra_attempts integer)
returns bigint[]
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_spans pgbaton.span[];
begin
    with detached as (
        delete from only pgbaton.span as s
        where s.lo = any (job_ids) and s.state = 'failed' and coalesce(s.policy not in ('stately', 'exclusive'), true)
            and (s.key_position is null or s.held_key is not null)
        returning s.*
    )
    select coalesce(array_agg(d::pgbaton.span order by d.lo), '{}') into v_spans from detached as d;
    perform pgbaton._retry_spans(v_spans, extra_attempts);
    insert into pgbaton.audit (at, actor, action, queue, job_id, singleton_key)
    select v_now, pgbaton._actor(), 'retry_job', queue, s.lo, s.singleton_key from unnest(v_spans) as s order by s.lo;
    return array(select s.lo from unnest(v_spans) as s order by s.lo);
end;
$$;
