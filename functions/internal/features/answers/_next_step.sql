-- Decides what a row needs, from its _answers_of. The arguments and the result are as in spark_answers, and the step
-- "unrecorded" asks the caller to record job_id first. An unfinished job counts whatever its version, since the
-- present handler will run it.
create or replace function pgbaton._next_step(
    answers pgbaton.sent_row[], values_hash bytea, version_tag text, on_changed_row text, rejected_job bigint
)
returns pgbaton.row_step
language plpgsql immutable parallel safe
as $$
declare
    v_sent pgbaton.sent_row;
    v_answer pgbaton.answer;
    v_latest pgbaton.sent_row;
    v_own pgbaton.sent_row;  -- the one that stands for the row
    v_is_replaced boolean := false;  -- by a later answer, and so are all earlier ones
    v_counts boolean;
    v_next pgbaton.row_step;
begin
    foreach v_sent in array answers loop
        v_answer := v_sent.answer;
        v_next.row_id := coalesce(v_next.row_id, v_answer.row_id);
        if v_sent.job_id is null then
            if v_latest.job_id is null and v_answer.version_tag = version_tag
                and (v_answer.values_hash = values_hash or v_answer.is_removal and values_hash is null)
            then
                v_next.dedup_id := v_answer.dedup_id;
            end if;
            continue;
        elsif v_answer.is_removal and v_answer.state = 'unscheduled' then
            continue;  -- it was cancelled before it could have an effect
        elsif v_answer.state is null and v_sent.live_state is null then
            v_next.step := 'unrecorded';
            v_next.job_id := v_sent.job_id;
            return v_next;
        end if;
        v_counts := v_answer.values_hash is not null and not v_is_replaced
            and v_sent.job_id is distinct from rejected_job
            and (v_sent.live_state is not null or v_sent.is_lasting and v_answer.version_tag = version_tag);
        if v_latest.job_id is null then
            v_latest := v_sent;
            v_next.step := case
                when v_counts then case on_changed_row when 'fail' then 'changed' else 'edited' end
                when v_answer.values_hash is null or v_answer.version_tag = version_tag then 'new'
                else 'other version'
            end;
        end if;
        v_is_replaced := v_is_replaced or v_answer.is_removal or on_changed_row = 'sync'
            or on_changed_row = 'fail' and (v_sent.live_state is not null or v_answer.version_tag = version_tag);
        if values_hash is null then
            if v_sent.job_id = v_latest.job_id and v_answer.is_removal and v_sent.live_state is not null then
                v_own := v_sent;
            end if;
        elsif v_counts and (on_changed_row = 'keep' or v_own.job_id is null and (
            pgbaton._same_values(values_hash, coalesce(v_answer.corrected_hash, v_answer.values_hash))
            or on_changed_row <> 'sync' and pgbaton._same_values(values_hash, v_answer.values_hash)
        )) then
            v_own := v_sent;
        end if;
        if v_sent.live_state is not null then
            v_next.live_jobs := v_next.live_jobs || v_sent.job_id;
        end if;
    end loop;

    if cardinality(answers) > 1 or v_own.job_id is null then
        foreach v_sent in array answers loop
            if v_sent.live_state = 'failed' and v_sent.job_id is distinct from v_own.job_id then
                v_next.outdated_jobs := v_next.outdated_jobs || v_sent.job_id;
            elsif (on_changed_row = 'sync' or (v_sent.answer).is_removal)
                and pgbaton._has_overtaken(v_sent.answer, v_own.answer)
            then
                v_next.step := 'overtaken';
            end if;
        end loop;
    end if;
    if v_own.job_id is not null and v_next.step <> 'overtaken' then
        v_answer := v_own.answer;
        return row(
            null, null, v_own.job_id, coalesce(v_answer.state, v_own.live_state), v_answer.result,
            coalesce(v_own.error, case when v_answer.resolution = 'skipped' then 'an operator skipped it' end),
            v_next.live_jobs, v_next.outdated_jobs, null, v_answer.row_id is null and values_hash is not null
        )::pgbaton.row_step;
    elsif values_hash is not null then
        v_next.step := coalesce(v_next.step, 'new');
        v_next.job_id := v_latest.job_id;
        v_next.row_id := null;
    elsif (v_latest.answer).is_removal
        and cardinality(v_next.live_jobs) > coalesce(cardinality(v_next.outdated_jobs), 0)
    then
        -- It is removed once more when the job that could bring it back has ended.
        v_next.step := null;
        v_next.state := 'waiting';
    elsif v_next.row_id is null then
        v_next.step := null;
        v_next.state := 'completed';
    else
        v_next.step := 'removed';
    end if;
    return v_next;
end;
$$;
