-- Splits the first jobs off a locked span and returns them detached. The rest is updated in place. jobs must be less
-- than the length of the span.
create or replace function pgbaton._cut_span_front(span pgbaton.span, jobs bigint)
returns pgbaton.span
language plpgsql volatile
as $$
declare
    v_cut pgbaton.span := span;
begin
    update pgbaton.span as s
    set lo = s.lo + jobs, key_position = s.key_position + jobs
    where s.lo = _cut_span_front.span.lo and s.hi = _cut_span_front.span.hi;
    v_cut.position := span.position - (span.hi - span.lo + 1 - jobs);
    v_cut.hi := span.lo + jobs - 1;
    return v_cut;
end;
$$;
