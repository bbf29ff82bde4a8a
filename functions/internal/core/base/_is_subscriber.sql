-- Whether logical replication fills the tables, so that a row written here could conflict with one of the publisher. A
-- disabled subscription counts until this database issues its own job ids. sql/upgrade/begin.sql has the same rule.
create or replace function pgbaton._is_subscriber()
returns boolean
language plpgsql stable
as $$
declare
    v_is_enabled constant boolean := pgbaton._is_subscription_enabled();
begin
    if v_is_enabled is false then
        return coalesce(pg_sequence_last_value('pgbaton.job_id_seq'), 0)
            < (select coalesce(max(j.id), 1) from pgbaton.job as j);
    end if;
    return v_is_enabled is true;
end;
$$;
