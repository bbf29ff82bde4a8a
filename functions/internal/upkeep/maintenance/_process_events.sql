-- Processes the key and dependency events that earlier calls left, if any. Failures go to health().
-- Above READ COMMITTED, call it as early as possible: some events need a snapshot that has missed no commit.
create or replace function pgbaton._process_events()
returns void
language plpgsql volatile
as $$
declare
    v_floor constant bigint := pgbaton._event_floor();
    v_failed jsonb;
begin
    if v_floor is not null and exists (select from pgbaton.baton_release as r where r.id >= v_floor) then
        v_failed := pgbaton._run_or_defer('process_events', pgbaton._now(), first_event_id => v_floor) -> 'failed';
        if v_failed is not null then
            perform pgbaton._try_task('record_failures', pgbaton._now(), v_failed);
        end if;
    end if;
end;
$$;
