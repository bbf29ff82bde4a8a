-- Records where a retention task stopped, in the only watermark of this kind.
create or replace function pgbaton._set_retention_cursor(kind text, queue_id integer, job_id bigint, at timestamptz)
returns void
language plpgsql volatile
as $$
begin
    delete from pgbaton.watermark as w where w.kind = _set_retention_cursor.kind;
    insert into pgbaton.watermark (kind, lane_id, value, below_xid, recorded_at)
    values (kind, queue_id, job_id, pg_current_xact_id(), at);
end;
$$;
