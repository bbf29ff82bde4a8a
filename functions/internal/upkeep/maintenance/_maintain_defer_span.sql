-- Postpones, by ten minutes, a span that could not be made due or recovered. Otherwise every claim would fail on it.
create or replace function pgbaton._maintain_defer_span(at timestamptz, span_lo bigint)
returns jsonb
language plpgsql volatile
as $$
begin
    update pgbaton.span as s
    set run_at = case when s.lease_until is null then at + interval '10 minutes' else s.run_at end,
        lease_until = case when s.lease_until is not null then at + interval '10 minutes' end
    where s.lo = span_lo and pgbaton._covers(s.lo, s.hi, span_lo);
    return jsonb '{}';
end;
$$;
