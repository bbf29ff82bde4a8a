-- One list of keys, one of blocked keys, and one of failure causes.
alter type pgbaton.key_info add attribute why_locked text;
create type pgbaton.listed_key as (
    queue text,
    singleton_key text,
    queue_depth bigint,
    current_job_id bigint,
    current_state pgbaton.job_state,
    current_retry_count integer,
    blocked_duration interval,
    is_paused boolean,
    paused_at timestamptz,
    waiting_count bigint
);
drop function if exists pgbaton.fifo_stats, pgbaton.busiest_keys, pgbaton.list_paused_keys, pgbaton.why_key_locked;
drop function if exists pgbaton.find_blocked_keys, pgbaton.list_blocked_keys;
drop function if exists pgbaton.retry_causes, pgbaton.expiry_causes;
-- The internal functions that take or return a type that goes.
do $$
declare
    v_function regprocedure;
begin
    for v_function in
        select p.oid from pg_proc as p
        where p.pronamespace = 'pgbaton'::regnamespace and starts_with(p.proname, '_')
            and p.proargtypes::oid[] || p.prorettype
            && array[to_regtype('pgbaton.blocked_place'), to_regtype('pgbaton.retry_cause[]')]::oid[]
    loop
        execute format('drop function %s', v_function);
    end loop;
end;
$$;
drop type if exists pgbaton.fifo_stat, pgbaton.key_backlog, pgbaton.paused_key_info, pgbaton.blocked_place;
drop type if exists pgbaton.retry_cause, pgbaton.expiry_cause;
