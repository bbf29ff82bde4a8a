-- Whether a queue's backlog shrinks, from its samples of about the last five minutes, and a sentence that also says
-- when it will be done. Both are null without such samples.
create or replace function pgbaton._backlog_trend(
    queue_id integer, at timestamptz, out is_shrinking boolean, out sentence text
)
language plpgsql stable
as $$
declare
    v_now constant pgbaton.queue_sample := pgbaton._last_sample(queue_id, pgbaton._sample_minute(at) + 1, at);
    v_then constant timestamptz := v_now.sampled_at - interval '5 minutes';
    v_earlier constant pgbaton.queue_sample := pgbaton._last_sample(
        queue_id, pgbaton._sample_minute(v_then) + 1, v_then
    );
    v_done constant bigint := v_earlier.backlog - v_now.backlog;
begin
    if v_now.sampled_at > at - interval '5 minutes' and v_earlier.sampled_at > at - interval '30 minutes' then
        is_shrinking := v_done > 0;
        sentence := format('The backlog of %s ', pgbaton._count_text(v_now.backlog, 'job')) || case
            when is_shrinking then format('shrinks, and will be done in about %s.', pgbaton._duration_text(
                (v_now.sampled_at - v_earlier.sampled_at) * (v_now.backlog::float8 / v_done)
            ))
            when v_done < 0 then 'grows.'
            else 'does not shrink.'
        end;
    end if;
end;
$$;
