-- The next jobs of a bulk action: a page of _search, without the jobs that came to match after the first page.
-- The cursor is b<time>_<highest job id>_<highest position>_, as of the first page, followed by that of _search.
-- Raises 22023.
create or replace function pgbaton._action_page(
    filter jsonb, queue_ids integer[], max_rows integer, after text, out job_ids bigint[], out next_after text
)
language plpgsql stable
as $$
declare
    v_parts constant text[] := regexp_match(after, '^b(-?[0-9]{1,17}_[0-9]{1,19}_[0-9]{1,19})_(.+)$');
    v_after text := coalesce(v_parts[2], after);
    v_now constant timestamptz := pgbaton._now();
    v_bounds constant bigint[] := coalesce(pgbaton._cursor_parts('t' || v_parts[1], array[3]), array[
        pgbaton._micros(v_now),
        coalesce((select j.id from pgbaton.job as j order by j.id desc limit 1), 0),
        coalesce(pg_sequence_last_value('pgbaton.position_seq'), 0) + 63
    ]);
    v_began_at constant timestamptz := pgbaton._from_micros(v_bounds[1]);
begin
    -- Jumps over the dead letters that have failed since, which may come faster than the pages. Any beyond the present
    -- failed before the clock was set back.
    if pgbaton._search_kind(filter) = 'failed'
        and pgbaton._is_since((pgbaton._parse_search_cursor('failed', v_after, true)).at, v_began_at, v_now)
    then
        v_after := pgbaton._format_search_cursor('failed', v_now + interval '1 microsecond', 0);
    end if;
    select f.job_ids, 'b' || array_to_string(v_bounds, '_') || '_' || f.next_after into job_ids, next_after
    from pgbaton._search(filter || jsonb_build_object('last_id', v_bounds[2]), queue_ids, max_rows, v_after, true) as f;
    if v_parts is not null then
        job_ids := pgbaton._matched_at(
            array(select i.id from unnest(job_ids) as i (id) where i.id <= v_bounds[2]),
            filter, v_began_at, v_bounds[3], v_now
        );
    end if;
end;
$$;
