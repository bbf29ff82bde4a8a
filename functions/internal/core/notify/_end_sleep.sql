-- Ends the registration of the sleepers that were woken. Standbys keep their rows for the next job, and so does a
-- worker that waits for a limit.
create or replace function pgbaton._end_sleep(sleepers pgbaton.sleeper[], standby_ids bigint[])
returns void
language plpgsql volatile
as $$
declare
    v_deleted_ids bigint[];
    v_kept_ids bigint[];
begin
    select
        array_agg(u.id) filter (where u.limited_ids is null),
        array_agg(u.id) filter (where u.limited_ids is not null)
    into v_deleted_ids, v_kept_ids
    from unnest(sleepers) as u
    where u.id <> all (standby_ids);
    delete from pgbaton.sleeper as s
    where s.id = any (array(
        select g.id from pgbaton.sleeper as g where g.id = any (v_deleted_ids) for update skip locked
    ));
    if v_kept_ids is not null then
        perform pgbaton._mark_woken(v_kept_ids);
    end if;
end;
$$;
