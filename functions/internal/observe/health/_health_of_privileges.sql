-- The check of health() on the rights that a restore left. Open objects are only a warning while nobody else may use
-- the schema.
create or replace function pgbaton._health_of_privileges()
returns table (check_name text, is_warn boolean, is_bad boolean, detail text)
language plpgsql stable
as $$
declare
    v_missing constant name := pgbaton._missing_role();
    v_stray record;
begin
    select
        count(distinct (s.kind, s.object_id)) as objects,
        string_agg(distinct coalesce(nullif(s.grantee, 0)::regrole::text, 'PUBLIC'), ', ') as grantees
    into v_stray
    from pgbaton._stray_grants() as s;
    check_name := 'privileges';
    is_warn := v_stray.objects > 0 or v_missing is not null;
    is_bad := v_missing is not null or is_warn and exists (
        select from pg_namespace as n cross join lateral aclexplode(n.nspacl) as g
        where n.nspname = 'pgbaton' and g.grantee <> n.nspowner
    );
    detail := case
        when v_missing is not null then format(
            'The queue-restricted role %s is missing since a restore, so unrestricted logins are refused. If it has '
            'another name here, call grant_queue() for that name first. Then create it, or call unrestrict_role() '
            'for it.', pgbaton._quoted(v_missing)
        )
        when is_warn then format(
            'Functions or tables that are open to %s, as after a restore: %s. To close them, run '
            '"pgbaton upgrade" or upgrade.sql as the owner of pgbaton.', v_stray.grantees, v_stray.objects
        )
        else 'No restore has left a function or table open.'
    end;
    return next;
end;
$$;
