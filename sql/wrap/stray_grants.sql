-- Revokes what a restore left open, and notes for grants.sql what pgbaton's roles must get instead. It runs before an
-- upgrade changes any grant, so that none is taken for an administrator's and passed on to new objects.
do $stray$
declare
    v_closed oid[] := '{}';
    v_is_open boolean := false;
    v_stray record;
begin
    for v_stray in execute format($query$
        select
            s.kind, coalesce(nullif(s.grantee, 0)::regrole::text, 'PUBLIC') as grantee, array_agg(s.object_id) as ids,
            pg_has_role(s.owner, 'usage') as may_revoke,
            array_agg(case s.kind
                when 'routine' then s.object_id::regprocedure::text
                when 'schema' then 'pgbaton'
                else s.object_id::regclass::text
            end order by s.object_id) as names
        from (%s) as s
        group by s.kind, s.grantee, may_revoke
        order by s.grantee, s.kind
    $query$, '@stray_grants@') loop
        v_is_open := v_is_open or not v_stray.may_revoke;
        continue when not v_stray.may_revoke;
        execute format(
            'revoke all on %s %s from %s cascade', v_stray.kind, array_to_string(v_stray.names, ', '), v_stray.grantee
        );
        if v_stray.grantee = 'PUBLIC' or starts_with(v_stray.grantee, 'pgbaton_') then
            v_closed := v_closed || v_stray.ids;
        end if;
        raise warning using
            message = format('revoked from %s: %s', v_stray.grantee, case
                when cardinality(v_stray.names) > 10 then format('%s %ss', cardinality(v_stray.names), v_stray.kind)
                else v_stray.kind || ' ' || array_to_string(v_stray.names, ', ')
            end),
            hint = 'A restore can leave such privileges. If they were meant, grant them to a new role, and grant that '
                'role to the logins.';
    end loop;
    perform set_config('pgbaton.closed_objects', v_closed::text, true);
    perform set_config('pgbaton.is_open', v_is_open::text, true);
    if v_is_open then
        raise warning using
            message = 'a restore has left functions or tables of pgbaton open, and this role cannot close them',
            hint = 'Run the upgrade as the role that owns them.';
    end if;
end;
$stray$;
