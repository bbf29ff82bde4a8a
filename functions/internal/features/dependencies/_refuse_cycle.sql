-- Raises PB002 for a job that depends on itself or on a later job of the same call, which could form a cycle.
create or replace function pgbaton._refuse_cycle(child_id bigint, parent_id bigint)
returns void
language plpgsql volatile
as $$
begin
    raise exception using
        errcode = 'PB002',
        message = format('job %s, named by after, does not exist before job %s', parent_id, child_id),
        hint = 'A job can wait only for earlier jobs. Use after_ordinals for jobs of the same call.';
end;
$$;
