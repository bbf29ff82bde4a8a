-- Applies the options except and max_wait of subscriptions to the result of _subscription_filter. Returns its
-- types_by_queue without the job types that must not be claimed now, and how soon to look again (null: no need), since
-- types that are left out send no notification.
-- is_claim: also leaves out lists that have no job yet, because the claim's maintenance may make one claimable. An idle
-- worker keeps them, so that their first job wakes it.
create or replace function pgbaton._narrow_filter(
    subscriptions jsonb, queues text[], tags text[], is_claim boolean, inout types_by_queue jsonb, out wait interval
)
language plpgsql volatile
as $$
declare
    v_queue pgbaton.queue;
    v_entry record;
    v_all_types text[];
    v_types text[];
    v_open_types text[];
    v_takes_new_types boolean;
    v_wait interval;
    v_lists integer;
begin
    for v_queue in
        select q.* from pgbaton.queue as q
        where q.name = any (array(
            select e.value ->> 'queue' from jsonb_array_elements(subscriptions) as e (value)
            where e.value ?| '{except,max_wait}'
        )) and (queues is null or q.name = any (queues)) and not q.is_paused
    loop
        v_all_types := array(
            select distinct l.job_type from pgbaton.lane as l where l.queue_id = v_queue.id and l.tenant = ''
        );
        v_open_types := '{}';
        v_takes_new_types := false;
        for v_entry in
            select e.* from jsonb_to_recordset(subscriptions) as e (
                queue text, job_type text, "except" text[], min_jobs integer, jobs_per_key integer, max_wait interval
            )
            where e.queue is null or e.queue = v_queue.name
        loop
            v_types := case
                when v_entry.job_type is not null then array[v_entry.job_type]
                else array(select unnest(v_all_types) except select unnest(v_entry.except) order by 1)
            end;
            if v_entry.max_wait is not null then
                v_wait := pgbaton._list_wait(
                    v_queue, v_types, tags, v_entry.min_jobs, coalesce(v_entry.jobs_per_key, 1), v_entry.max_wait
                );
                -- Workers that wake together must not divide one list. Count again under the lock; without it,
                -- another claim is taking a list, so there must be a second one.
                if is_claim and v_wait = '0' then
                    v_lists := case when pg_try_advisory_xact_lock(
                        pgbaton._advisory_class('list claim'), hashtext(row(v_queue.id, v_types, tags)::text)
                    ) then 1 else 2 end;
                    v_wait := pgbaton._list_wait(
                        v_queue, v_types, tags, v_lists * v_entry.min_jobs, coalesce(v_entry.jobs_per_key, 1),
                        v_entry.max_wait
                    );
                end if;
                if v_wait > '0' then
                    -- A list that fills up starts within a twentieth of the wait that its user accepts.
                    wait := least(wait, v_wait, greatest(v_entry.max_wait / 20, '0.02 seconds'), '1 second');
                end if;
                continue when coalesce(v_wait > '0', is_claim);
            end if;
            v_open_types := v_open_types || v_types;
            v_takes_new_types := v_takes_new_types or v_entry.job_type is null;
        end loop;
        if v_takes_new_types and not is_claim then
            continue when v_all_types <@ v_open_types;
            wait := least(wait, '1 second');
        end if;
        types_by_queue := coalesce(types_by_queue, '{}') || jsonb_build_object(v_queue.id, v_open_types);
    end loop;
end;
$$;
