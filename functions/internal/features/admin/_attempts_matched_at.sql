-- Whether a job that has run or ended since began_at matched a filter's states, worker and error then. It counts as
-- unfinished at that time, so a dead letter that was retried and failed again is a new one.
-- claimed_at, worker_id: of its latest claim.
create or replace function pgbaton._attempts_matched_at(
    job_id bigint, claimed_at timestamptz, worker_id text, filter jsonb, began_at timestamptz
)
returns boolean
language plpgsql stable
as $$
declare
    v_claim record;
    v_error text;
    v_states text[];
begin
    select a.worker_id, a.failed_at into v_claim
    from (
        select e.claimed_at, e.worker_id, e.failed_at from pgbaton.job_error as e
        where e.job_id = _attempts_matched_at.job_id
        union all
        select _attempts_matched_at.claimed_at, _attempts_matched_at.worker_id, null
    ) as a
    where a.claimed_at <= began_at
    order by a.claimed_at desc, a.failed_at
    limit 1;
    v_states := case
        when not found then array['waiting', 'pending']
        when v_claim.failed_at <= began_at then array['waiting', 'retry', 'unknown_retry']
        else array['active', 'cancelling']
    end;
    select (array_agg(e.message order by e.failed_at desc) filter (where e.failed_at <= began_at))[1] into v_error
    from pgbaton.job_error as e
    where e.job_id = _attempts_matched_at.job_id and filter ?| '{error,cause}';
    return (
        filter -> 'states' ?| v_states and not filter ?| '{ended_after,ended_before}'
        and (not filter ? 'worker_id' or v_claim.worker_id = filter ->> 'worker_id')
        and (not filter ? 'error' or strpos(lower(v_error), lower(filter ->> 'error')) > 0)
        and (not filter ? 'cause' or pgbaton._error_cause(v_error) = filter ->> 'cause')
    ) is true;
end;
$$;
