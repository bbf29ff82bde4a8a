-- Findings on what a restore or a logical replication leaves behind: sequences, open objects and missing roles.
create or replace function pgbaton._find_restore_faults()
returns setof pgbaton.finding
language plpgsql stable
as $$
declare
    v_behind constant text := (select string_agg(b.sequence::text, ', ') from pgbaton._sequences_behind() as b);
    v_missing constant name := pgbaton._missing_role();
    v_stray record;
begin
    if v_behind is not null then
        return next case
            when pgbaton._is_subscription_enabled() then pgbaton._finding(
                'sequences', null, null, 'This database is a logical subscriber, so it refuses enqueues and claims',
                detail => 'Logical replication does not copy sequences. Repair them only at the switch-over, after '
                'disabling the subscription.',
                severity => 'info'
            )
            else pgbaton._finding(
                'sequences', null, null, 'Sequences are behind the stored jobs, which stops all work',
                detail => format('They are %s, as after the switch-over to a logical subscriber.', v_behind),
                action => 'repair_sequences', is_alert => true
            )
        end;
    end if;
    if v_missing is not null then
        return next pgbaton._finding(
            'privileges', null, null,
            format(
                'The queue-restricted role %s is missing since a restore, so unrestricted logins are refused',
                pgbaton._quoted(v_missing)
            ),
            advice => 'If it has another name here, call grant_queue() for that name first. Then create it, or call '
            'unrestrict_role() for it.',
            is_alert => true
        );
    end if;
    select
        count(distinct (s.kind, s.object_id)) as objects,
        string_agg(distinct coalesce(nullif(s.grantee, 0)::regrole::text, 'PUBLIC'), ', ') as grantees
    into v_stray
    from pgbaton._stray_grants() as s;
    if v_stray.objects > 0 then
        return next pgbaton._finding(
            'privileges', null, null,
            format(
                'Functions or tables that are open to %s, as after a restore: %s', v_stray.grantees, v_stray.objects
            ),
            advice => 'To close them, run "pgbaton upgrade" or upgrade.sql as the owner of pgbaton.',
            -- They do no harm while nobody else may use the schema.
            is_alert => exists (
                select from pg_namespace as n cross join lateral aclexplode(n.nspacl) as g
                where n.nspname = 'pgbaton' and g.grantee <> n.nspowner
            )
        );
    end if;
end;
$$;
