-- Raises PB013 because part of the run was already enqueued with different data or partitioning.
create or replace function pgbaton._refuse_run(run pgbaton.enqueue_run, parts integer)
returns void
language plpgsql volatile
as $$
begin
    if run.parts = parts then
        raise exception using
            errcode = 'PB013',
            message = format('run "%s" was started with different data', run.run_id),
            hint = 'If only a column such as the current time differs, give it its earlier value: a new run_id '
                'would enqueue twice what the run has already added. Other rows need a new run_id. '
                'A different stream or queue, or a stream that restarts with a new checkpoint, needs a new stream_id.';
    end if;
    raise exception using
        errcode = 'PB013',
        message = format(
            'run "%s" is being sent %s, but was started %s',
            run.run_id, pgbaton._parts_text(parts), pgbaton._parts_text(run.parts)
        ),
        hint = 'Send it again with the original partitioning: a new run_id would enqueue twice what the run has '
            'already added. Other rows need a new run_id.';
end;
$$;
