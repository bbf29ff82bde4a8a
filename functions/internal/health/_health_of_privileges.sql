-- The check of health() on privileges that a restore left. It is only a warning while nobody else may use the schema.
create or replace function pgbaton._health_of_privileges()
returns table (check_name text, is_warn boolean, is_bad boolean, detail text)
language plpgsql stable
as $$
declare
    v_stray record;
begin
    select
        count(distinct (s.kind, s.object_id)) as objects,
        string_agg(distinct coalesce(nullif(s.grantee, 0)::regrole::text, 'PUBLIC'), ', ') as grantees
    into v_stray
    from pgbaton._stray_grants() as s;
    check_name := 'privileges';
    is_warn := v_stray.objects > 0;
    is_bad := is_warn and exists (
        select from pg_namespace as n cross join lateral aclexplode(n.nspacl) as g
        where n.nspname = 'pgbaton' and g.grantee <> n.nspowner
    );
    detail := case
        when is_warn then format(
            'Functions or tables that are open to %s, as after a restore: %s. To close them, run '
            '"pgbaton upgrade" or upgrade.sql as the owner of pgbaton.', v_stray.grantees, v_stray.objects
        )
        else 'No restore has left a function or table open.'
    end;
    return next;
end;
$$;
