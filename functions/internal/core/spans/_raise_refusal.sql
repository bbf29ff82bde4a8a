-- Raises the error that explains why a single-job call was refused: 22004, PB002, PB003 or, for a fenced call, PB004.
-- call: the public function to name in the message.
create or replace function pgbaton._raise_refusal(
    job_id bigint, call text, is_fenced boolean default false, lease_token bigint default null,
    action text default 'work'
)
returns void
language plpgsql volatile
as $$
declare
    v_refusal constant text := pgbaton._refusal_reason(job_id, lease_token, action);
    v_span pgbaton.span;
begin
    if job_id is null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'job_id is null',
            hint = 'Pass the id that enqueue_job() or the claim returned.';
    elsif v_refusal = 'not_found' then
        raise exception using
            errcode = 'PB002',
            message = format('job %s does not exist', job_id),
            hint = 'It was never committed, is past retention, or is in a queue that you cannot access.';
    elsif v_refusal = 'lease_lost' and is_fenced then
        v_span := pgbaton._live_span(job_id);
        raise exception using
            errcode = 'PB004',
            message = case
                when lease_token is null
                    then format('job %s holds a key or counts against a limit, but no lease_token was passed', job_id)
                else format('lease %s no longer holds job %s', lease_token, job_id)
            end,
            hint = case
                when lease_token is null then 'Pass the lease_token that the claim returned with the job.'
                when v_span.lease_token is null then format(
                    'The job is %s: its last attempt has already ended, so there is nothing to report. '
                    'Call pgbaton.why_not_running(%s) for details.', pgbaton._state_of(job_id), job_id
                )
                when v_span.lease_token <> lease_token
                    then 'The job was claimed under another lease. Discard the result.'
                when v_span.state = 'waiting'
                    then 'The job is back in line in its key and will be claimed again. Discard the result.'
                else 'The lease expired. The job can be completed, failed or stopped until it is claimed again.'
            end;
    end if;
    raise exception using
        errcode = 'PB003',
        message = format('job %s is %s, which %s does not accept', job_id, pgbaton._state_of(job_id), call),
        hint = case action
            when 'operate' then pgbaton._why_refused(job_id, call)
            else format('Call pgbaton.why_not_running(%s) for details.', job_id)
        end;
end;
$$;
