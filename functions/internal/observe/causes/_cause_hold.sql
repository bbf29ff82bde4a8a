-- The cause for a row of _job_holds; null for the holds that come from the job's own state.
-- clause: what follows "but" in its sentence, if that has this form. concerns_workers: no pause or limit is the cause.
create or replace function pgbaton._cause_hold(
    job pgbaton.job_info,
    queue pgbaton.queue,
    hold text,
    since timestamptz,
    until timestamptz,
    out cause pgbaton.cause,
    out clause text,
    out concerns_workers boolean
)
language plpgsql volatile
as $$
declare
    v_polling constant text := case when queue.is_limited then
        'A shared limit keeps a start only for a worker that listens and has a free slot. If it polls, give it a '
        'direct listen_dsn, or let the other workers take this job type too.'
    end;
    v_busy record;
    v_fact text;
    v_rest text;
    v_advice text;
begin
    concerns_workers := hold in (
        'no worker', 'other jobs', 'other tags', 'list', 'offered', 'busy workers', 'idle workers', 'next claim'
    );
    if not concerns_workers then
        cause := pgbaton._cause_limited(job, queue, hold, since, until);
        if hold <> 'key rate' then
            clause := cause.sentence;
            cause.sentence := format('Job %s is claimable, but ', job.id) || clause;
        end if;
        return;
    end if;
    case hold
        when 'no worker' then
            v_fact := 'No worker is running';
            v_advice := format('Start one for queue "%s".', queue.name);
            clause := 'no worker sent a heartbeat in the last two minutes. ' || v_advice;
        when 'other jobs' then
            v_rest := format('live worker handles queue "%s" and job type "%s"', queue.name, job.job_type);
            v_fact := 'No ' || v_rest;
            v_advice := 'Start one that does. If the task was renamed, give it the old name as an alias.';
            clause := format('no %s. Start one that does.', v_rest);
        when 'other tags' then
            v_fact := format('No live worker matches the tags %s', job.tags);
            v_advice := 'Start one that requires only tags from that list.';
            clause := format('no live worker matches its tags %s. %s', job.tags, v_advice);
        when 'list' then
            if until is not null then
                v_fact := format('The workers of job %s wait for a list to fill', job.id);
                v_advice := 'That is no fault. They wait until the max_wait of its handler ends.';
                v_rest := format(
                    '. Its workers wait for a list to fill, which is no fault. The max_wait of its handler ends at %s.',
                    until
                );
            else
                v_fact := format('An idle worker of queue "%s" leaves out job type "%s"', queue.name, job.job_type);
                v_rest := 'waits up to max_wait for a list to fill, its event loop is blocked, or it has no handler '
                    'for that type.';
                v_advice := 'It ' || v_rest;
                v_rest := format('. %s: it %s', v_fact, v_rest);
            end if;
        when 'offered' then
            v_fact := format('A limit of queue "%s" is shared with the jobs of another worker', queue.name);
            v_advice := 'That worker has a moment to take its turn.';
            v_rest := format('. %s, which has up to %s to take its turn.', v_fact, pgbaton._offer_time());
        when 'busy workers' then
            select b.* into v_busy from pgbaton._busy_workers(job) as b;
            v_fact := format('The workers that take job %s are busy', job.id);
            v_advice := 'Add workers or capacity, or set queue_capacity if another queue fills them.';
            clause := concat_ws(
                ' ', 'the workers that take it are busy: at capacity, or above max_memory.', v_advice, v_busy.sentences,
                v_polling
            );
            v_advice := concat_ws(' ', v_busy.words, format('Its priority is %s.', job.priority), v_advice, v_polling);
        when 'idle workers' then
            v_fact := format('A worker subscribes to job %s, but has not claimed it', job.id);
            v_advice := concat_ws(
                ' ', v_polling, 'If the wait lasts, its log says whether it is stopping, above max_memory or cut off.'
            );
            clause := 'a worker that subscribes to it has not claimed it. ' || v_advice;
        else
            v_fact := format('No worker has asked for job %s yet', job.id);
            v_rest := format('queue "%s", job type "%s" and tags %s', queue.name, job.job_type, job.tags);
            v_advice := format('If the wait lasts, check that one takes %s.', v_rest);
            v_rest := format(': no worker has asked for %s yet.', v_rest);
    end case;
    since := pgbaton._ready_since(job.id, queue.id, case when job.holds_key then job.singleton_key end, since);
    cause := pgbaton._cause(
        hold, job.id, queue.name, v_fact,
        format('Job %s has been claimable since %s%s', job.id, since, coalesce(', but ' || clause, v_rest)),
        v_advice, since => since, until => until
    );
end;
$$;
