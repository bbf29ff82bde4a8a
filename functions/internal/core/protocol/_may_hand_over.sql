-- Whether _hand_over_keys is worth trying for these unchecked arguments of report_and_claim. The first reported job
-- must hold a FIFO key, and the worker must ask for more jobs than it reports: otherwise its last claim was full, and
-- other jobs are probably claimable.
-- Maintenance must follow the completions, so a hand-over cannot run it. If it is due, it must have nothing to do.
-- is_idle: the worker expects few jobs, so its key most likely ends here.
-- Call this under READ COMMITTED, before the call writes.
create or replace function pgbaton._may_hand_over(
    outcomes jsonb, completed_ids bigint[], completed_tokens bigint[], batch_size integer, is_idle boolean default false
)
returns boolean
language plpgsql volatile
as $$
declare
    v_jobs integer := coalesce(cardinality(completed_ids), 0);
    v_first_id bigint := completed_ids[1];  -- null if the array has several dimensions
    v_now timestamptz;
begin
    if outcomes <> '[]' then
        if v_jobs = 0 and outcomes -> 0 ->> 'job_id' ~ '^[0-9]{1,18}$' then
            v_first_id := (outcomes -> 0 ->> 'job_id')::bigint;
        end if;
        v_jobs := v_jobs + case when jsonb_typeof(outcomes) = 'array' then jsonb_array_length(outcomes) end;
    end if;
    -- A hand-over searches its arrays linearly, hence the bound.
    if v_jobs < least(batch_size, 100) and array_dims(completed_ids) is not distinct from array_dims(completed_tokens)
    then
        perform from only pgbaton.span as s where s.lo = v_first_id and s.held_key is not null and s.policy is null;
    end if;
    if not found then
        return false;
    end if;
    v_now := pgbaton._now();
    if not is_idle and pgbaton._maintained_recently(v_now) then
        return true;
    end if;
    -- If the key ends here, the claim will probably find nothing, and then run maintenance anyway.
    perform from only pgbaton.span as h
    cross join lateral (
        select from only pgbaton.span as s
        where s.queue_id = h.queue_id and s.singleton_key = h.held_key and s.state = 'waiting'
            and s.key_position >= h.key_position
        limit 1
    ) as n
    where h.lo = v_first_id and pgbaton._is_common_lane(h.lane_id) is true;
    return case
        when not found then false
        when pgbaton._maintained_recently(v_now) then true
        else pgbaton._claim_maintenance_if_idle(v_now)
    end;
end;
$$;
