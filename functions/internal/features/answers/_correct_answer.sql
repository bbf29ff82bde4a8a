-- Notes that an operator has given a live job this payload.
create or replace function pgbaton._correct_answer(job_id bigint, payload jsonb)
returns void
language plpgsql volatile
as $$
begin
    update pgbaton.answer as a
    set corrected_hash = substr(pgbaton._values_hash(payload, null, null, (
        select q.map_paths from pgbaton.map_queue as q where q.queue_id = a.queue_id
    )), 1, 32) || substr(a.values_hash, 33)
    from pgbaton._answers_of_jobs(array[_correct_answer.job_id]) as o
    where a.queue_id = o.queue_id and a.row_hash = o.row_hash and a.ordinal = o.ordinal;
end;
$$;
