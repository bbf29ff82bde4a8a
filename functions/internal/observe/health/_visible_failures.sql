-- Formats the failures of a maintenance run for its caller: each name with its SQLSTATE and message. A queue-restricted
-- caller gets only step names and SQLSTATEs, because the details may concern other queues.
create or replace function pgbaton._visible_failures(failed jsonb)
returns jsonb
language plpgsql stable
as $$
declare
    v_is_restricted constant boolean := pgbaton._is_restricted('work');
begin
    return (
        select jsonb_object_agg(
            case when v_is_restricted then split_part(f.name, ' "', 1) else f.name end,
            case when v_is_restricted then f.failure ->> 'code'
                else format('%s: %s', f.failure ->> 'code', f.failure ->> 'message') end
        )
        from jsonb_each(failed) as f (name, failure)
    );
end;
$$;
