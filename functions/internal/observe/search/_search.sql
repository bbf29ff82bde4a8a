-- A page of find_jobs. Chooses the order (by time of failure, claim or enqueue) from the filter. Its internal key
-- last_id lets the search end at that id, though a page may still hold later ones. Raises 22023.
create or replace function pgbaton._search(
    filter jsonb, queue_ids integer[], max_rows integer, after text, oldest_first boolean,
    out job_ids bigint[], out next_after text
)
language plpgsql stable
as $$
declare
    v_finished_or_failed constant jsonb :=
        jsonb '["completed", "stopped", "unscheduled", "unknown_stopped", "given_up", "expired", "failed"]';
    v_found record;
begin
    if pgbaton._search_kind(filter) = 'failed' then
        v_found := pgbaton._find_by_id(filter, queue_ids, max_rows, after, oldest_first);
    elsif filter ? 'singleton_key' and filter -> 'states' <@ v_finished_or_failed then
        v_found := pgbaton._find_by_claim_time(filter, queue_ids, max_rows, after, oldest_first);
    else
        v_found := pgbaton._find_by_time(filter, queue_ids, max_rows, after, oldest_first);
    end if;
    job_ids := v_found.job_ids;
    next_after := v_found.next_after;
end;
$$;
