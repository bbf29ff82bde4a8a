-- Returns these detached spans with each reserved job turned into an active span of its own, under the lease of its key
-- batch. An operator's action must treat such a job as running, because its worker may have started it. Writes nothing.
create or replace function pgbaton._activate_reserved(spans pgbaton.span[])
returns pgbaton.span[]
language plpgsql volatile
as $$
begin
    if not exists (select from unnest(spans) as s where s.state = 'waiting' and s.lease_token is not null) then
        return spans;
    end if;
    return array(
        select case
            when (b.holder).lo is null then b.span
            else pgbaton._leased_part(b.span, g.id, g.id, b.holder, 'active')
        end
        from (
            select s::pgbaton.span as span, case when s.state = 'waiting' and s.lease_token is not null then coalesce(
                -- The holder of the key may be among the detached spans, and then is in no table.
                first_value(case when s.held_key is not null and s.lease_until is not null then s::pgbaton.span end)
                    over (partition by s.lease_token, s.queue_id, s.singleton_key order by s.held_key),
                pgbaton._leased_holder(s.queue_id, s.singleton_key, s.lease_token)
            ) end as holder
            from unnest(spans) as s
        ) as b
        cross join lateral generate_series(
            (b.span).lo, case when (b.holder).lo is null then (b.span).lo else (b.span).hi end
        ) as g (id)
    );
end;
$$;
