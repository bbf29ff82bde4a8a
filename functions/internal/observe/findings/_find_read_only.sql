-- A finding if the server or the database is set to refuse writes. A standby is meant to, and the setting of a role or
-- session says nothing about others.
create or replace function pgbaton._find_read_only()
returns setof pgbaton.finding
language plpgsql stable
as $$
declare
    -- A session keeps the setting with which its database was opened, so this is read from the catalog.
    v_is_read_only boolean := (
        select split_part(c.entry, '=', 2)::boolean
        from pg_db_role_setting as s
        cross join lateral unnest(s.setconfig) as c (entry)
        where s.setrole = 0 and starts_with(c.entry, 'default_transaction_read_only=')
            and s.setdatabase in (0, (select d.oid from pg_database as d where d.datname = current_database()))
        order by s.setdatabase desc
        limit 1
    );
begin
    if v_is_read_only is null and current_setting('default_transaction_read_only')::boolean then
        select s.source in ('configuration file', 'command line') into v_is_read_only
        from pg_settings as s where s.name = 'default_transaction_read_only';
    end if;
    if v_is_read_only and not pg_is_in_recovery() then
        return next pgbaton._finding(
            'read-only', null, null, 'The database is read-only, so no job is enqueued, claimed or finished',
            cause => 'default_transaction_read_only is on. Some hosts do that when the disk is nearly full.',
            advice => 'Free or add disk space if it is short, and turn that setting off.', is_alert => true
        );
    end if;
end;
$$;
