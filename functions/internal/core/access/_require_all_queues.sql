-- Raises PB009 unless the caller may perform the action on all queues.
create or replace function pgbaton._require_all_queues(action text)
returns void
language plpgsql stable
as $$
begin
    if pgbaton._allowed_queues(action) is not null then
        raise exception using
            errcode = 'PB009',
            message = format('role %s is restricted to specific queues', pgbaton._actor()),
            hint = 'Only an unrestricted role may do this.';
    end if;
end;
$$;
