-- A finding of _find_waits with the advice and action of its witness's wait cause: the one for its hold, or else the
-- first. An overload goes before a backoff, which would otherwise have no advice.
create or replace function pgbaton._advise_on_wait(finding pgbaton.finding, at timestamptz)
returns pgbaton.finding
language plpgsql volatile
as $$
declare
    v_hold constant text := finding.subject ->> 'hold';
    v_job_id constant bigint := (finding.subject ->> 'job_id')::bigint;
    v_key constant text := (pgbaton._live_span(v_job_id)).held_key;
    v_cause record;
begin
    select c.* into v_cause from pgbaton._own_causes(v_job_id, 'monitor') with ordinality as c
    order by c.kind <> case v_hold when 'backoff' then 'overload' else v_hold end, c.ordinality
    limit 1;
    finding.advice := coalesce(v_cause.advice, finding.advice);
    if v_cause.action is not null then
        finding.action := v_cause.action;
        finding.arguments := v_cause.arguments;
    end if;
    if finding.kind = 'blocked jobs' then
        finding.cause := v_cause.headline || '.';
        finding.error := case when pgbaton._granted_ids(array[v_cause.blocker_id], 'monitor') <> '{}' then
            pgbaton._last_attempt_error(v_cause.blocker_id)
        end;
    elsif finding.kind = 'backlog' and v_key is not null and v_cause.since - finding.since > at - v_cause.since then
        finding.cause := format('Job %s mostly waited for its key %s.', v_job_id, pgbaton._quoted(v_key));
        finding.advice := 'More workers do not speed up one key. Use finer keys, or make its jobs faster.';
    end if;
    return finding;
exception
    when sqlstate 'PB002' then return finding;  -- it was deleted between the reads
end;
$$;
