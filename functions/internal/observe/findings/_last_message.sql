-- Why a job was last put back: the message of a snooze that no attempt has followed, or else its _last_attempt_error.
create or replace function pgbaton._last_message(job_id bigint)
returns text
language plpgsql stable
as $$
begin
    return coalesce(
        (
            select pgbaton._truncate_text(r.snooze_message, 1000) from pgbaton.job_report as r
            where r.job_id = _last_message.job_id and not exists (
                select from pgbaton.job_history as h
                where pgbaton._covers(h.lo, h.hi, _last_message.job_id) and h.attempt >= r.snooze_attempt
                offset 0
            )
        ),
        pgbaton._last_attempt_error(job_id)
    );
end;
$$;
