-- Explanations, as for _explain, of the findings about jobs that wait for workers. Those of workers that share queues
-- are one incident, together with the notes about what fills their slots. Compares at most five such groups, and
-- explains ten absences.
create or replace function pgbaton._explain_waits(
    findings pgbaton.finding[], queue_ids integer[], attempts pgbaton.attempt_sample[], at timestamptz
)
returns table (
    number bigint, incident text, cause text, advice text, action text, arguments jsonb, error text, is_urgent boolean
)
language plpgsql volatile
as $$
declare
    v_group record;
    v_load record;
    v_finding record;
    v_trend record;
    v_absences integer := 0;
begin
    for v_group in
        with found as materialized (
            select f.*, q.id as queue_id,
                f.subject ->> 'hold' in ('busy workers', 'queue concurrency', 'tenant concurrency')
                or f.subject ? 'slots' as lacks_slots
            from unnest(findings) with ordinality as f
            cross join lateral (select n.id from pgbaton.queue as n where n.name = f.queue offset 0) as q
            where f.kind in ('no worker', 'backlog', 'limit', 'long job')
        )
        select
            coalesce(s.ids, array[f.queue_id]) as ids, array_agg(f.ordinality) as numbers,
            array_agg(f.queue_id) as found_ids, array_agg(f.lacks_slots) as lack_slots,
            min(f.since) filter (where f.lacks_slots) as since,
            row_number() over (order by min(f.since) filter (where f.lacks_slots)) as rank
        from found as f
        left join (
            select n.queue_ids as ids, unnest(n.queue_ids) as id
            from pgbaton._shared_queues(queue_ids, attempts, at) as n
        ) as s on s.id = f.queue_id
        group by 1
    loop
        select c.* into v_load
        from (select) as one
        left join lateral (
            select n.* from pgbaton._explain_load(v_group.ids, attempts, v_group.since, at) as n
            where v_group.since is not null and v_group.rank <= 5
        ) as c on true;
        for v_finding in
            select g.number, g.queue_id, g.lacks_slots, f.*
            from unnest(v_group.numbers, v_group.found_ids, v_group.lack_slots) as g (number, queue_id, lacks_slots)
            cross join lateral unnest(array[findings[g.number]]) as f
        loop
            select v_finding.number, null, null, null, null, null::jsonb, null, false
            into number, incident, cause, advice, action, arguments, error, is_urgent;
            if v_finding.kind = 'no worker' then
                incident := 'absence ' || v_group.ids[1];
                v_absences := v_absences + 1;
                if v_finding.cause is null and v_absences <= 10 then
                    select e.cause, e.advice into cause, advice
                    from pgbaton._explain_absence(v_finding.queue_id, v_finding.subject ->> 'job_type', attempts, at)
                        as e;
                end if;
            elsif v_finding.lacks_slots or v_finding.kind = 'long job' and v_load.is_hang then
                incident := 'load ' || v_group.ids[1];
                is_urgent := v_finding.kind = 'long job';
                cause := v_load.cause;
                advice := v_load.advice;
                action := v_load.action;
                arguments := v_load.arguments;
            end if;
            if v_finding.kind in ('backlog', 'limit') then
                v_trend := pgbaton._backlog_trend(v_finding.queue_id, at);
                advice := concat_ws(
                    ' ', v_trend.sentence,
                    case when advice is not null or v_trend.is_shrinking is not true then
                        coalesce(advice, v_finding.advice)
                    end,
                    'If such waits are planned, give the queue a longer longest_wait.'
                );
                if v_trend.is_shrinking and action is null and v_finding.kind = 'backlog' then
                    action := 'update_queue';
                    arguments := jsonb_build_object('queue', v_finding.queue, 'longest_wait', null);
                end if;
            end if;
            return next;
        end loop;
    end loop;
end;
$$;
