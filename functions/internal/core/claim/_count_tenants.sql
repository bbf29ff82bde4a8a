-- How many tenants these lanes belong to, up to eight.
create or replace function pgbaton._count_tenants(lane_ids integer[])
returns integer
language plpgsql stable
as $$
declare
    v_lane_id integer;
    v_tenant text;
    v_tenants text[] := '{}';
begin
    foreach v_lane_id in array lane_ids loop
        select l.tenant into v_tenant from pgbaton.lane as l where l.id = v_lane_id;
        v_tenants := array_remove(v_tenants, v_tenant) || v_tenant;
        exit when cardinality(v_tenants) = 8;
    end loop;
    return cardinality(v_tenants);
end;
$$;
