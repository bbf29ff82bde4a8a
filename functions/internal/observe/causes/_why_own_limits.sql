-- Names the limits that a paused tenant has of its own, since they apply again after the pause; null if it has none.
create or replace function pgbaton._why_own_limits(queue_id integer, tenant text)
returns text
language plpgsql stable
as $$
begin
    return (
        select 'The tenant also has limits of its own: ' || nullif(concat_ws(
            ' and ', case when not l.inherits_max_running then l.max_running || ' at once' end,
            case when not l.inherits_rate then pgbaton._rate_words(l.rate_count, l.rate_interval) end
        ), '') || '.'
        from pgbaton._tenant_limit(queue_id, tenant) as l
        where l.tenant <> ''
    );
end;
$$;
