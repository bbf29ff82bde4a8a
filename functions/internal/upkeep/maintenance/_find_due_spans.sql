-- Finder for _run_claim_task: the id and name of the spans that are due, and the tasks that handle and defer one of
-- them.
create or replace function pgbaton._find_due_spans(at timestamptz, since timestamptz, max_spans integer)
returns jsonb
language plpgsql volatile
as $$
begin
    return jsonb_build_object('action', 'due jobs', 'deferral', 'putting off', 'rows', array(
        select jsonb_build_object('id', s.lo, 'name', s.lo) from only pgbaton.span as s
        where not s.ready and s.state in ('pending', 'retry', 'unknown_retry')
            and s.run_at >= since and s.run_at <= at
        limit max_spans
    ));
end;
$$;
