-- Raises PB013 if a run that was already committed to a queue is sent again from another origin, or with different
-- rows. Rows are compared if there is no origin, or with compare_rows, unless a fingerprint is null.
create or replace function pgbaton._check_replay(
    done pgbaton.enqueue_ledger, fingerprint text, origin text, compare_rows boolean
)
returns void
language plpgsql volatile
as $$
begin
    if done.fingerprint is null then
        return;  -- compared by _begin_run
    elsif done.origin is distinct from origin or (origin is null and done.fingerprint <> fingerprint) then
        raise exception using
            errcode = 'PB013',
            message = format('run "%s" was started with different data', done.run_id),
            hint = 'The run is already enqueued. If only a column such as the current time differs, a new run_id '
                'would enqueue every row twice: do not send it again, and give that column a fixed value from now on. '
                'Other rows, or a different list of databases, need a new run_id. '
                'A stream that restarts with a new checkpoint needs a new stream_id.';
    elsif compare_rows and done.fingerprint <> fingerprint then
        raise exception using
            errcode = 'PB013',
            message = format('run "%s" was replayed with different rows', done.run_id),
            hint = 'New rows need another run_id, or another stream_id if offsets were reset. If a stream''s rows '
                'differ only because it is not deterministic, set on_changed_batch to skip.';
    end if;
end;
$$;
