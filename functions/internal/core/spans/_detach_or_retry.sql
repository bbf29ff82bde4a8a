-- Repeats _detach_pass until no qualifying job is left. Raises PB000 if it already holds spans and would have to wait
-- for another, which could break the lock order. _detach_jobs then rolls back and starts again. With a single id this
-- cannot happen, so that case needs no subtransaction.
create or replace function pgbaton._detach_or_retry(
    job_ids bigint[], states pgbaton.job_state[], is_fenced boolean, lease_token bigint, allowed_queue_ids integer[],
    is_one_by_one boolean
)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_missing_ids bigint[] := job_ids;
    v_taken pgbaton.span[];
    v_all pgbaton.span[] := '{}';
    v_is_one_by_one boolean := is_one_by_one;
begin
    -- Spans split and merge while we wait for their locks, so look for the missing ids again with a new snapshot.
    loop
        v_taken := pgbaton._detach_pass(
            v_missing_ids, states, is_fenced, lease_token, allowed_queue_ids, v_is_one_by_one
        );
        v_all := v_all || v_taken;
        exit when (select sum(t.hi - t.lo + 1) from unnest(v_taken) as t) = cardinality(v_missing_ids);
        v_missing_ids := array(
            select distinct i.id from unnest(v_missing_ids) as i (id)
            where i.id > 0 and i.id not in (select generate_series(t.lo, t.hi) from unnest(v_taken) as t)
                and exists (
                    select from pgbaton.span as s
                    where pgbaton._covers(s.lo, s.hi, i.id)
                        and pgbaton._is_detachable(
                            s, states, is_fenced, _detach_or_retry.lease_token, allowed_queue_ids
                        )
                    offset 0
                )
        );
        exit when cardinality(v_missing_ids) = 0;
        if cardinality(v_all) > 0 and not pgbaton._try_lock_spans(v_missing_ids) then
            raise exception using
                errcode = 'PB000',
                message = 'a job that moved is locked, and waiting for it could deadlock';
        end if;
        -- A worker that had to wait for its one job is competing with others for this span, so split it up.
        v_is_one_by_one := is_fenced and cardinality(job_ids) = 1;
    end loop;
    return v_all;
end;
$$;
