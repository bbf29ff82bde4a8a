-- Releases, blocks or cancels the children of the parents in these events. Never waits. Returns the events to try
-- again, because a limit was reached or another transaction has locked the parent or a child.
-- It handles 200 groups for a queue, and more than two queues share 400. The tenants of a queue share its limit, and
-- each gets at least one group. labels: the singleton_key of the events; see _split_parent_events.
create or replace function pgbaton._settle_parents(queue_ids integer[], parent_ids bigint[], labels text[] default null)
returns setof pgbaton.baton_release
language plpgsql volatile
as $$
declare
    v_has_tenants boolean := false;
    v_split_ids bigint[];
    v_limit integer := least(200, pgbaton._row_limit_in_time(2000));
    v_parent record;
    v_queue_id integer;
    v_budget integer;
    v_share integer;
    v_wait pgbaton.job_wait;
    v_outcome text;
    v_replacement_id bigint;
    v_verdict text;
    v_to_release bigint[] := '{}';
    v_to_cancel bigint[] := '{}';
    v_to_split bigint[];
    v_locked bigint[];
    v_again boolean;
begin
    if cardinality(queue_ids) > 1 then
        select
            least(v_limit, 2 * v_limit / count(distinct u.queue_id)),
            array_agg(u.parent_id) filter (where starts_with(u.label, 'only ')),
            exists (select from pgbaton.queue as q where q.id = any (queue_ids) and q.has_tenants)
        into v_limit, v_split_ids, v_has_tenants
        from unnest(queue_ids, parent_ids, labels) as u (queue_id, parent_id, label);
    end if;
    for v_parent in
        select p.*, count(*) filter (where p.ordinal = 1) over (partition by p.queue_id) as tenants
        from (
            select n.*, row_number() over (partition by n.queue_id, n.tag order by n.parent_id) as ordinal
            from (
                select
                    u.parent_id, case when starts_with(u.label, 'only ') then u.queue_id end as only_id,
                    min(u.queue_id) as queue_id,
                    coalesce(min(substr(u.label, 6)) filter (where starts_with(u.label, 'only ')), case
                        when v_has_tenants then (select t.tag from pgbaton._tenant_of_children(u.parent_id) as t)
                    end, '') as tag
                from unnest(queue_ids, parent_ids, labels) as u (queue_id, parent_id, label)
                -- Above READ COMMITTED every finished job leaves an event, though few have children.
                where exists (select from pgbaton.job_edge as e where e.parent_id = u.parent_id offset 0)
                group by 1, 2
                offset 0
            ) as n
        ) as p
        order by p.queue_id, p.ordinal, p.parent_id
    loop
        if v_parent.queue_id is distinct from v_queue_id then
            v_queue_id := v_parent.queue_id;
            v_budget := greatest(v_limit, v_parent.tenants);
        end if;
        v_share := case
            -- It overlaps the parent's other events, so it is only split.
            when v_parent.only_id is null and v_parent.parent_id = any (v_split_ids) then 0
            else least(v_budget, greatest(v_limit / v_parent.tenants, 1))
        end;
        if v_share > 0 then
            -- Before reading the status, so that a parent that finishes in between is not missed.
            v_again := not pgbaton._is_job_at_rest(v_parent.parent_id);
            v_outcome := pgbaton._parent_status(v_parent.parent_id, 'wait');
            v_replacement_id := case v_outcome
                when 'replaced' then pgbaton._replacement_of(v_parent.parent_id)
                when 'requeued' then pgbaton._heir_of(v_parent.parent_id)
            end;
            for v_wait in
                select g.* from pgbaton._groups_of_parent(v_parent.parent_id, v_outcome, v_share, v_parent.only_id) as g
            loop
                v_budget := v_budget - 1;
                v_share := v_share - 1;
                v_verdict := case
                    when v_outcome = 'replaced' or v_outcome = 'requeued' and v_wait.on_failed <> 'supersede'
                        then pgbaton._move_edge(v_wait, v_parent.parent_id, v_replacement_id)
                    when v_wait.parent_id = v_parent.parent_id then pgbaton._settle_group(v_wait.child_id, v_wait.no)
                    else pgbaton._block_group(v_wait)
                end;
                if v_verdict in ('free', 'cancel') then
                    v_locked := pgbaton._lock_dependents(array[v_wait.child_id]);
                    v_again := v_again or v_locked = '{}';
                    if v_verdict = 'free' then
                        v_to_release := v_to_release || v_locked;
                    else
                        v_to_cancel := v_to_cancel || v_locked;
                    end if;
                elsif v_verdict in ('blocked', 'busy') and (pgbaton._live_span(v_wait.child_id)).lo is null then
                    perform pgbaton._delete_waits(array[v_wait.child_id]);
                end if;
                v_again := v_again or v_verdict = 'busy';
            end loop;
        end if;
        if v_share = 0 then
            perform pgbaton._note_work_left();
        end if;
        if v_share = 0 and v_parent.only_id is null then
            v_to_split := v_to_split || v_parent.parent_id;
        elsif v_share = 0 or v_again then
            return query select
                0::bigint, v_parent.queue_id, concat(case when v_parent.only_id > 0 then 'only ' end, v_parent.tag),
                v_parent.parent_id, null::xid8[];
        end if;
    end loop;
    if v_to_release <> '{}' then
        perform pgbaton._release_dependents(v_to_release);
    end if;
    if v_to_cancel <> '{}' then
        perform pgbaton._cancel(pgbaton._detach_jobs(v_to_cancel, '{pending,waiting}'));
        perform pgbaton._delete_waits(v_to_cancel);
    end if;
    if v_to_split is not null then
        return query select e.* from pgbaton._split_parent_events(v_to_split) as e;
    end if;
end;
$$;
