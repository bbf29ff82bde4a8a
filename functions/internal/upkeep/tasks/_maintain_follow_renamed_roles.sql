-- Stores the present names of restricted roles.
create or replace function pgbaton._maintain_follow_renamed_roles(at timestamptz)
returns jsonb
language plpgsql volatile
as $$
begin
    perform pgbaton._follow_roles();
    return jsonb '{}';
end;
$$;
