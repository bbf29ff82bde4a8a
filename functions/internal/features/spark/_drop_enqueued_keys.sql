-- Deletes the staged rows with a key before next_key, which earlier slices of the run have enqueued. Returns their
-- number, and the attempt under which the remaining rows are now staged.
create or replace function pgbaton._drop_enqueued_keys(
    queue pgbaton.queue, attempts uuid[], next_key bytea, out attempt uuid, out dropped bigint
)
language plpgsql volatile
as $$
declare
    v_seed constant uuid := gen_random_uuid();
    v_chunk record;
begin
    perform pgbaton._regroup_chunks(queue, attempts, array[next_key], v_seed, null);
    attempt := pgbaton._slice_attempt(v_seed, 1);
    dropped := 0;
    for v_chunk in
        delete from pgbaton.spark_chunk as c where c.attempt = pgbaton._slice_attempt(v_seed, 0)
        returning c.jobs, c.los, c.his
    loop
        perform pgbaton._delete_stored_jobs(v_chunk.los, v_chunk.his);
        dropped := dropped + v_chunk.jobs;
    end loop;
end;
$$;
