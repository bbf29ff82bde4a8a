-- Cancels the removals of these rows of map_rows that wait to run, since the rows are back in their table.
create or replace function pgbaton._cancel_removals(queue_id integer, row_hashes bytea[])
returns void
language plpgsql volatile
as $$
declare
    v_job_ids bigint[];
begin
    select array_agg(r.job_id) into v_job_ids
    from unnest(row_hashes) as u (hash)
    cross join lateral (
        select pgbaton._live_job_of(a) as job_id from pgbaton.answer as a
        where a.queue_id = _cancel_removals.queue_id and a.row_hash = u.hash and a.is_removal and a.state is null
        offset 0
    ) as r
    where r.job_id is not null;
    if v_job_ids is not null then
        perform pgbaton._cancel(pgbaton._detach_jobs(v_job_ids, '{pending,waiting,retry,unknown_retry}'));
    end if;
end;
$$;
