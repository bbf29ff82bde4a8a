-- Detaches those of the jobs that have never been claimed, and returns a span for each. Waits for an open claim of any
-- of them. have_parents: true if any of these waits for other jobs.
create or replace function pgbaton._take_unclaimed(
    job_ids bigint[], out ids bigint[], out spans pgbaton.span[], out have_parents boolean
)
language plpgsql volatile
as $$
declare
    v_span pgbaton.span;
    v_claimed pgbaton.span[];
begin
    ids := '{}';
    foreach v_span in array pgbaton._detach_jobs(job_ids, array['pending', 'waiting']::pgbaton.job_state[]) loop
        -- A failed job that is retried after its key has moved on is in these states too, but it was claimed before.
        if v_span.claimed_at is not null then
            v_claimed := array_append(v_claimed, v_span);
            continue;
        end if;
        for v_offset in 0 .. v_span.hi - v_span.lo loop
            ids := array_append(ids, v_span.lo + v_offset);
            spans := array_append(spans, pgbaton._span_part(v_span, v_span.lo + v_offset, v_span.lo + v_offset));
        end loop;
        have_parents := have_parents or pgbaton._waits_for_parents(v_span.run_at);
    end loop;
    if v_claimed is not null then
        perform pgbaton._insert_spans(v_claimed);
    end if;
end;
$$;
