-- For map_rows: the hashes of the rows whose ids the queue keeps for their removal, in ascending order. Needs
-- pgbaton_monitor too.
-- after: returns only those above this hash.
-- max_rows: how many at most.
-- Raises PB001, PB009, 22004, 22023 or 42501.
create or replace function pgbaton.spark_known_rows(queue text, after bytea default '', max_rows integer default 10000)
returns bytea[]
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
begin
    perform pgbaton._require_answers(v_queue);
    if (max_rows > 0) is not true then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('max_rows is %s', coalesce(max_rows::text, 'null')),
            hint = 'Pass at least 1.';
    end if;
    return array(
        select distinct a.row_hash from pgbaton.answer as a
        where a.queue_id = v_queue.id and a.row_hash > coalesce(after, '') and a.row_id is not null
        order by a.row_hash
        limit max_rows
    );
end;
$$;
