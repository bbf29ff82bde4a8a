-- Whether any live worker names a max_wait in its heartbeats.
create or replace function pgbaton._has_list_workers(at timestamptz)
returns boolean
language plpgsql stable
as $$
begin
    return exists (
        select from (select p.subscriptions from pgbaton._worker_pools(at) as p offset 0) as w
        where w.subscriptions @? '$[*].max_wait'
    );
end;
$$;
