-- Splits a locked span after job hi. The jobs from lo, its first job, to hi become a span of their own and keep their
-- position in the lane.
create or replace function pgbaton._split_span(lo bigint, hi bigint)
returns void
language plpgsql volatile
as $$
begin
    perform pgbaton._insert_spans(array[pgbaton._cut_span_front(pgbaton._live_span(lo), hi - lo + 1)]);
end;
$$;
