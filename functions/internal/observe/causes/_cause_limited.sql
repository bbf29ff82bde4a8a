-- The cause for a row of _job_holds that names a pause, a limit or another session; otherwise null. Except for the rate
-- of a key, the sentence continues "Job 1 is claimable, but ".
create or replace function pgbaton._cause_limited(
    job pgbaton.job_info, queue pgbaton.queue, hold text, since timestamptz, until timestamptz
)
returns pgbaton.cause
language plpgsql volatile
as $$
declare
    v_tenant constant text := pgbaton._tenant_of(job.tags);
    v_cause pgbaton.cause;
    v_limit record;
    v_longest record;
    v_running pgbaton.cause;
    v_note text;
begin
    if hold in ('queue concurrency', 'tenant concurrency') then
        v_cause := pgbaton._cause_lost_slot(job.id, queue, case when hold = 'tenant concurrency' then v_tenant end);
        if v_cause.sentence is not null then
            return v_cause;
        end if;
    end if;
    v_cause := pgbaton._cause(hold, job.id, queue.name, null, null, since => since, until => until);
    if hold in ('queue pause', 'tenant pause') then
        v_note := 'Job ' || pgbaton._pausing_job(queue, case hold when 'tenant pause' then v_tenant else '' end)
            || ' asked for the pause and may ask again when it next runs, even after a resume; cancel it if it keeps '
            'doing so. A batch handler asks for all jobs of its list, so another of them may be the cause.';
    end if;
    case hold
        when 'queue pause' then
            v_cause.headline := format('Queue "%s" is paused by a worker', queue.name);
            v_cause.advice := v_note;
            v_cause.actions := pgbaton._cause_action('resume_queue', queue.name, null);
            v_cause.named := v_cause.actions;
            v_cause.sentence := format(
                'a worker paused queue "%s" until %s.%s Call pgbaton.resume_queue(%L) to end the pause.',
                queue.name, until, ' ' || v_note, queue.name
            );
        when 'tenant pause' then
            v_cause.headline := format('Tenant "%s" is paused', v_tenant);
            v_cause.advice := nullif(concat_ws(' ', v_note, case
                when pgbaton._why_own_limits(queue.id, v_tenant) is not null then 'Its own limits apply afterwards.'
            end), '');
            v_cause.actions := pgbaton._cause_action(
                'resume_tenant', queue.name, null, jsonb_build_object('tenant', v_tenant)
            );
            v_cause.sentence := format(
                'its tenant "%s" is paused until %s.%s%s Call pgbaton.resume_tenant(%L, %s) to end the pause.',
                v_tenant, until, ' ' || v_note, ' ' || pgbaton._why_own_limits(queue.id, v_tenant), queue.name,
                pgbaton._literal(v_tenant)
            );
        when 'key rate' then
            select
                format(
                    'Job %s can start at %s: its key "%s" in queue "%s" has reached the per-key rate limit of '
                    '%s per %s.', job.id, r.until, job.singleton_key, queue.name, r.size, r.refill
                ),
                format(
                    'Job %s waits: its key "%s" in queue "%s" has reached the per-key rate limit of %s',
                    job.id, job.singleton_key, queue.name, pgbaton._rate_words(r.size, r.refill)
                )
            into v_cause.sentence, v_cause.headline
            from pgbaton._key_rate(queue.id, job.singleton_key) as r;
            v_cause.actions := pgbaton._cause_action('set_queue_limits', queue.name, null, '{"key_rate_count": null}');
        when 'queue rate' then
            v_cause.until := coalesce(pgbaton._next_start(queue.id, pgbaton._now()), until);
            select
                format(
                    'queue "%s" has reached its rate limit of %s per %s. The next job can start at %s.',
                    queue.name, l.size, l.refill, v_cause.until
                ),
                format('Queue "%s" has reached its rate limit of %s', queue.name, pgbaton._rate_words(l.size, l.refill))
            into v_cause.sentence, v_cause.headline
            from pgbaton.queue_limit as l where l.queue_id = queue.id and l.kind = 'rate';
            v_cause.actions := pgbaton._cause_action('set_queue_limits', queue.name, null, '{"rate_count": null}');
        when 'queue concurrency' then
            select s.lo, s.worker_id into v_longest from pgbaton.held_span as s
            where s.queue_id = queue.id
            order by s.claimed_at, s.lo
            limit 1;
            v_running := pgbaton._cause_running(v_longest.lo, pgbaton._live_span(v_longest.lo), queue.name);
            v_note := format(
                'It starts when a running job finishes%s.',
                '; job ' || v_longest.lo || ' of worker ' || v_longest.worker_id || ' has been running longest'
            );
            select
                format(
                    'queue "%s" has reached its concurrency limit of %s. %s%s',
                    queue.name, l.size, v_note, ' ' || v_running.sentence
                ),
                format('Queue "%s" has reached its concurrency limit of %s', queue.name, l.size)
            into v_cause.sentence, v_cause.headline
            from pgbaton.queue_limit as l where l.queue_id = queue.id and l.kind = 'running';
            v_cause.advice := concat_ws(' ', v_note, v_running.advice);
            v_cause.actions := pgbaton._cause_action('set_queue_limits', queue.name, null, '{"max_running": null}');
        when 'tenant rate', 'tenant concurrency' then
            select l.* into v_limit from pgbaton._tenant_limit(queue.id, v_tenant) as l;
            if not found then
                return null;
            end if;
            v_cause.advice := case
                when v_limit.tenant = ''
                    then 'That is the queue''s default; no limits are set under this tenant''s name.'
                when case hold when 'tenant rate' then v_limit.inherits_rate else v_limit.inherits_max_running end
                    then 'That is the queue''s default.'
            end;
            v_cause.headline := format('Tenant "%s" has reached its %s', v_tenant, case hold
                when 'tenant rate'
                    then 'rate limit of ' || pgbaton._rate_words(v_limit.rate_count, v_limit.rate_interval)
                else 'concurrency limit of ' || v_limit.max_running
            end);
            v_cause.sentence := format(
                'its tenant "%s" has reached its %s.%s Call pgbaton.set_tenant_limits(%L, %s, …) to change the limit.',
                v_tenant,
                case hold
                    when 'tenant rate' then format(
                        'rate limit of %s per %s. Its next job can start at %s',
                        v_limit.rate_count, v_limit.rate_interval, until
                    )
                    else 'concurrency limit of ' || v_limit.max_running
                end,
                ' ' || v_cause.advice, queue.name, pgbaton._literal(v_tenant)
            );
            v_cause.actions := pgbaton._cause_action(
                'set_tenant_limits', queue.name, null, jsonb_build_object(
                    'tenant', v_tenant, case hold when 'tenant rate' then 'rate_count' else 'max_running' end, null
                )
            );
        when 'queue change' then
            v_cause.headline := format('Another session is changing queue "%s"', queue.name);
            v_cause.sentence := pgbaton._why_queue_changes(queue);
            v_cause.advice := 'For now, ' || v_cause.sentence;
        when 'open transaction' then
            v_cause.headline := format('An open transaction holds up job %s', job.id);
            v_cause.sentence := pgbaton._why_locked(job.id);
            v_cause.advice := 'It is claimable, but ' || v_cause.sentence;
        else
            return null;
    end case;
    if hold in ('key rate', 'queue rate', 'queue concurrency') then
        v_cause.sentence := v_cause.sentence
            || format(' Call pgbaton.set_queue_limits(%L, …) to change the limit.', queue.name);
    end if;
    return v_cause;
end;
$$;
