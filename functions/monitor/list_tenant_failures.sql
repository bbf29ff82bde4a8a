-- The jobs in trouble of each tenant that list_tenants returns for the same arguments, in the same order. The
-- parameters are as in list_tenants.
-- retrying: jobs that have used an attempt and wait for another. failed: dead letters. snoozed: jobs that wait for a
-- snooze.
-- lower_bounds: the names of the columns for which counting stopped early. There may be more such jobs, also if the
-- count is 0.
-- It reads up to 50,000 claimable rows of a tenant, fewer in a page of more than 4 and, of the queue, up to 50,000 dead
-- letters and as many delayed rows in each state.
-- Raises PB001, PB009, 22004 or 22023.
create or replace function pgbaton.list_tenant_failures(
    queue text, after text default null, max_rows integer default 100, tenant text default null
)
returns table (name text, retrying bigint, failed bigint, snoozed bigint, lower_bounds text[])
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
    v_names text[];
begin
    perform pgbaton._require_action(v_queue, 'monitor'), pgbaton._check_max_rows('max_rows', max_rows, 1000);
    v_names := pgbaton._tenant_page(v_queue, after, max_rows, tenant);
    if v_names <> '{}' then
        return query
        select f.* from pgbaton._tenant_failures(v_queue, v_names, 50000) as f order by f.name collate "C";
    end if;
end;
$$;
