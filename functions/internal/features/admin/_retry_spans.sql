-- Stores the detached spans of failed jobs for an immediate retry, with extra_attempts more attempts each. Call
-- _lock_keys_to_revive first. Raises PB006 if the queue's policy allows no further job of a key.
create or replace function pgbaton._retry_spans(spans pgbaton.span[], extra_attempts integer)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_span pgbaton.span;
    v_retried pgbaton.span[] := '{}';
begin
    foreach v_span in array spans loop
        v_span.state := 'retry';
        if extra_attempts > 0 then
            v_span.extra_attempts := least(coalesce(v_span.extra_attempts, 0) + extra_attempts, 1000000000);
        elsif v_span.attempt > 0 then  -- otherwise 0 is the only sign that it was delivered; see first_deliveries
            v_span.extra_attempts := nullif(v_span.extra_attempts, 0);
        end if;
        v_span.run_at := v_now;
        v_span.changed_at := v_now;
        v_retried := array_append(v_retried, v_span);
    end loop;
    -- An operator's retry outranks the deadline.
    update pgbaton.job as j set expires_at = null
    where j.id = any (array(select s.lo from unnest(spans) as s)) and j.expires_at is not null;
    perform pgbaton._line_up(v_retried);
    if pgbaton._has_dependencies_or_limits() then
        perform pgbaton._yield_to_retried(s.queue_id, s.singleton_key)
        from unnest(spans) as s
        where s.key_position is not null and s.held_key is null
        group by s.queue_id, s.singleton_key;
    end if;
end;
$$;
