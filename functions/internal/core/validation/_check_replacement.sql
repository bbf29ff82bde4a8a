-- Checks a request that replaces or debounces an earlier job. Raises 22023 if its options conflict with each other or
-- with the queue's policy.
create or replace function pgbaton._check_replacement(queue pgbaton.queue, request pgbaton.enqueue_request)
returns void
language plpgsql immutable parallel safe
as $$
declare
    v_problem text;
    v_hint text;
begin
    if request.on_duplicate is distinct from 'replace' then
        v_problem := 'debounce and max_wait are given without on_duplicate => ''replace''';
        v_hint := 'Debouncing defers a job by replacing it. Pass on_duplicate => ''replace''.';
    elsif request.dedup_id is null and queue.policy not in ('short', 'stately', 'exclusive') then
        v_problem := format(
            'there is nothing to replace: no dedup_id is given, and queue "%s" (%s) takes any number of jobs',
            queue.name, queue.policy
        );
        v_hint := 'Pass a dedup_id, or use a queue of policy short, stately or exclusive.';
    elsif num_nonnulls(request.after, request.after_ordinals) > 0 then
        v_problem := 'a job that replaces another one cannot wait for jobs';
        v_hint := 'Omit either after or on_duplicate => ''replace''.';
    elsif request.debounce is not null and request.run_at is not null then
        v_problem := 'both debounce and a time (run_at or delay) are given';
        v_hint := 'Pass one of them.';
    elsif request.max_wait is not null and request.debounce is null then
        v_problem := 'max_wait is given without debounce';
        v_hint := 'Pass debounce, the time that must pass without a replacement before the job runs.';
    elsif request.max_wait <= request.debounce then
        v_problem := format('max_wait of %s is not above debounce of %s', request.max_wait, request.debounce);
        v_hint := 'No job would ever be deferred. Pass a longer max_wait, or null for no limit.';
    end if;
    if v_problem is not null then
        raise exception using errcode = 'invalid_parameter_value', message = v_problem, hint = v_hint;
    end if;
    if request.debounce is not null then
        perform pgbaton._check_duration('debounce', request.debounce, may_be_zero => false),
            pgbaton._check_duration('max_wait', request.max_wait);
    end if;
end;
$$;
