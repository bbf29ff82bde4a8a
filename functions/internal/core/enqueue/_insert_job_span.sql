-- Writes the span of a new job under the policies short, singleton, stately and exclusive, or of a job of a standard
-- queue that is not due. Returns whether it waits behind another job, or null if it has not joined the line of a key.
-- Raises 40001.
create or replace function pgbaton._insert_job_span(
    job_id bigint, queue pgbaton.queue, lane_id integer, run_at timestamptz, is_due boolean, day date,
    singleton_key text
)
returns boolean
language plpgsql volatile
as $$
declare
    v_policy constant pgbaton.queue_policy := nullif(queue.policy, 'standard');
    v_needs_baton constant boolean := queue.policy in ('singleton', 'stately');
    v_key constant text := case when v_policy is null then singleton_key else coalesce(singleton_key, '') end;
    v_state pgbaton.job_state := 'pending'::pgbaton.job_state;
    v_is_waiting boolean;
    v_held_key text;
    v_position bigint;
begin
    if v_needs_baton and is_due then
        v_is_waiting := not pgbaton._lock_key(queue.id, v_key);
        if v_is_waiting then
            v_state := 'waiting';
        else
            v_held_key := v_key;
        end if;
    elsif v_needs_baton then
        perform pgbaton._lock_keys(queue.id, array[v_key]);  -- the job needs the baton lock once it is due
    end if;
    v_position := nextval('pgbaton.position_seq');
    insert into pgbaton.span (
        lo, hi, position, key_position, run_at, day, queue_id, lane_id, state, slot, ready, singleton_key, held_key,
        policy
    )
    values (
        job_id, job_id, v_position, case when v_needs_baton then v_position end, run_at, day, queue.id, lane_id,
        v_state, pgbaton._slot(v_policy, v_state, null, 0, v_held_key, job_id), is_due and v_state = 'pending', v_key,
        v_held_key, v_policy
    )
    on conflict do nothing;
    -- _queued_job found the key free, so a conflict means that the snapshot was too old to see the other job.
    if not found then
        raise exception using
            errcode = 'serialization_failure',
            message = format('key "%s" of queue "%s" was taken by a concurrent transaction', v_key, queue.name),
            hint = 'Run the transaction again.';
    end if;
    return v_is_waiting;
end;
$$;
