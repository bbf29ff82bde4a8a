-- Used instead of a delete for woken sleepers that wait for a limit. Their rows match no further notification, but
-- claims still see for a moment that the workers are coming. Skips locked rows.
create or replace function pgbaton._mark_woken(sleeper_ids bigint[])
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
begin
    update pgbaton.sleeper as s
    set queue_ids = '{}', asleep_until = v_now,
        expected_by = least(s.expected_by, coalesce(s.announced_at, v_now) + pgbaton._offer_time())
    where s.id = any (array(
        select o.id from pgbaton.sleeper as o where o.id = any (sleeper_ids) for update skip locked
    ));
end;
$$;
