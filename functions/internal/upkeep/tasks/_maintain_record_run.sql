-- Records that run_maintenance ran, for _was_maintained.
create or replace function pgbaton._maintain_record_run(at timestamptz)
returns jsonb
language plpgsql volatile
as $$
begin
    insert into pgbaton.watermark (kind, lane_id, value, below_xid, recorded_at)
    values ('maintenance', 0, pgbaton._micros(at), pg_current_xact_id(), at);
    return jsonb '{}';
end;
$$;
