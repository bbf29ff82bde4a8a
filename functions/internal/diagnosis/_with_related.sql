-- Puts the likely cause beside each finding, and leaves out the findings that another one covers.
create or replace function pgbaton._with_related(findings pgbaton.finding[])
returns setof pgbaton.finding
language plpgsql stable
as $$
declare
    v_finding pgbaton.finding;
    v_other pgbaton.finding;
    v_kinds text[];
begin
    foreach v_finding in array findings loop
        v_kinds := array(select f.kind from unnest(findings) as f where f.queue = v_finding.queue);
        continue when case v_finding.kind
            when 'retries' then v_kinds && '{failures,failing worker}'
            -- The count of attempts says more than that of _find_retries, which names no job.
            when 'failures' then not v_finding.subject ? 'job_id' and exists (
                select from unnest(findings) as f
                where f.queue = v_finding.queue
                    and (f.kind = 'failing worker' or f.kind = 'failures' and f.subject ? 'job_id' and f.is_alert)
            )
            when 'failure rate' then exists (
                select from unnest(findings) as f
                where f.kind in ('failures', 'past failures', 'failing worker', 'tenant failures')
                    and (f.queue = v_finding.queue) is not false
            )
            when 'postponed' then 'delayed keys' = any (v_kinds)
            when 'snoozing jobs' then 'snoozes' = any (v_kinds)
            when 'stale workers' then exists (select from unnest(findings) as f where f.kind = 'silent worker')
        end;
        if v_finding.kind in ('long job', 'lost leases') and exists (
            select from unnest(findings) as f where pgbaton._occupies_workers(v_finding, f)
        ) then
            v_finding.severity := 'critical';
            v_finding.cause := concat_ws(' ', v_finding.cause, 'Other jobs wait for these workers.');
        elsif v_finding.kind in ('backlog', 'limit') then
            select f.* into v_other from unnest(findings) as f
            where pgbaton._occupies_workers(f, v_finding)
            order by f.kind
            limit 1;
            if found then
                v_finding.detail := nullif(concat_ws(' ', v_finding.cause, v_finding.detail), '');
                v_finding.cause := v_other.headline || '.';
                v_finding.advice := v_other.advice;
                v_finding.action := v_other.action;
                v_finding.arguments := v_other.arguments;
            else
                select f.* into v_other from unnest(findings) as f
                where f.kind = 'flood' and f.queue in (v_finding.queue, v_finding.subject ->> 'busy_queue')
                limit 1;
                if found then
                    v_finding.cause := concat_ws(
                        ' ', v_other.headline || '.', coalesce(v_other.cause, v_finding.cause)
                    );
                    v_finding.advice := concat_ws(' ', v_other.advice, v_finding.advice);
                end if;
            end if;
        elsif v_finding.kind = 'stopped' and v_finding.cause is null then
            v_finding.cause := coalesce((
                select f.headline || '.' from unnest(findings) as f
                where f.queue = v_finding.queue and (f.kind = 'paused schedule' or f.kind = 'recent change'
                    and f.subject ->> 'call' in ('drop_schedule', 'pause_schedule', 'declare_schedule',
                        'create_schedule', 'revoke_queue'))
                order by f.kind desc
                limit 1
            ), (
                select 'These stopped at about the same time: '
                    || pgbaton._first_five(array_agg(pgbaton._subject_text(f.queue, f.subject ->> 'job_type')))
                    || '. They may share a producer.'
                from unnest(findings) as f
                where f.kind = 'stopped' and (f.queue, f.subject) <> (v_finding.queue, v_finding.subject)
                    and f.since between v_finding.since - interval '15 minutes' and v_finding.since + '15 minutes'
            ));
        elsif v_finding.kind = 'paused queue' and 'failures' = any (v_kinds) then
            v_finding.severity := 'warning';
        end if;
        return next v_finding;
    end loop;
end;
$$;
