-- Whether a sequence is behind its table, as after a restore.
create or replace function pgbaton._maintain_check_sequences(at timestamptz)
returns jsonb
language plpgsql volatile
as $$
begin
    return jsonb_build_object('behind', exists (select from pgbaton._sequences_behind()));
end;
$$;
