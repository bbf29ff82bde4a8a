-- For calls that name no queue: raises PB009 unless the caller may perform the action on at least one.
create or replace function pgbaton._require_some_queue(action text)
returns void
language plpgsql stable
as $$
begin
    if pgbaton._allowed_queues(action) = '{}' then
        raise exception using
            errcode = 'PB009',
            message = format('role %s may not %s on any queue', pgbaton._actor(), action),
            hint = 'The calling or login role needs a grant_queue() or membership in a pgbaton role. '
                'The owner of a calling function does not count.';
    end if;
end;
$$;
