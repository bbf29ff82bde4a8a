-- The finding for a job type without a job since last_at, if that breaks the rhythm of its last hours; otherwise null.
-- It needs less history than outliers does. is_busy_time: the types that still arrive have a third of their peak.
-- Otherwise this may be the night, so it is only a note, for two hours. It is also a note if the queue keeps too little
-- history to show a daily pause.
create or replace function pgbaton._silence_finding(
    queue_id integer, job_type text, last_at timestamptz, at timestamptz, is_busy_time boolean
)
returns pgbaton.finding
language plpgsql stable
as $$
declare
    v_steady constant interval := pgbaton._broken_rhythm(queue_id, job_type, last_at, at);
    v_queue pgbaton.queue;
    v_finding pgbaton.finding;
begin
    if v_steady is null or not is_busy_time and last_at < at - interval '2 hours' or exists (
        select from pgbaton.held_span as s
        where (s.queue_id = _silence_finding.queue_id) is true
            and (select l.job_type from pgbaton.lane as l where l.id = s.lane_id) = _silence_finding.job_type
    ) then
        return null;
    end if;
    select q.* into v_queue from pgbaton.queue as q where q.id = queue_id;
    v_finding := pgbaton._stopped_finding(
        v_queue.name, job_type, last_at, at, format('for at least %s before that', pgbaton._duration_text(v_steady))
    );
    v_finding.severity := case when not is_busy_time or v_queue.retention < interval '27 hours' then 'info' end;
    return v_finding;
end;
$$;
