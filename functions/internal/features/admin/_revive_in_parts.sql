-- Retries (is_in_place) or requeues locked dead letters whose keys are locked, and returns how many. Some refusals show
-- only after the change: a cycle, or a slot that a worker has just filled. It then undoes the change and divides the
-- list, until the refused job is alone.
create or replace function pgbaton._revive_in_parts(spans pgbaton.span[], is_in_place boolean, extra_attempts integer)
returns bigint
language plpgsql volatile
as $$
declare
    v_part constant integer := (cardinality(spans) + 31) / 32;  -- two divisions for a full page
begin
    delete from only pgbaton.span as s where s.lo = any (array(select u.lo from unnest(spans) as u));
    if is_in_place then
        perform pgbaton._retry_spans(spans, extra_attempts);
        perform pgbaton._audit_spans('retry_job', spans, null);
    else
        perform pgbaton._requeue_spans(spans);
    end if;
    return cardinality(spans);
exception when sqlstate 'PB006' then
    if cardinality(spans) = 1 then
        return 0;
    end if;
    return sum(pgbaton._revive_in_parts(spans[p.lo:p.lo + v_part - 1], is_in_place, extra_attempts))
    from generate_series(1, cardinality(spans), v_part) as p (lo);
end;
$$;
