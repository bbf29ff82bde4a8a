-- How many jobs of a tenant may start at the given time; null for any number. If none, held_by is pause, max_running
-- or rate, and next_at is when that ends, or null if one of its jobs must finish first.
-- usage: its row, brought up to date, for _save_tenant_usage; null if it is paused or has no limits.
create or replace function pgbaton._tenant_capacity(
    queue_id integer, tenant text, at timestamptz, out jobs bigint, out held_by text, out next_at timestamptz,
    out usage pgbaton.tenant_usage
)
language plpgsql stable
as $$
declare
    v_capacity constant record := pgbaton._read_capacity(queue_id, tenant, at, reads_lanes => true);
begin
    jobs := v_capacity.jobs;
    held_by := v_capacity.held_by;
    next_at := v_capacity.next_at;
    usage := v_capacity.usage;
end;
$$;
