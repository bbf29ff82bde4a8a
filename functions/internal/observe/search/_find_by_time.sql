-- A page of the jobs that match a filter, ordered by time of enqueue. There is no index on that time, because every
-- enqueue would pay for it, but ids are nearly in that order. Each step takes the next matches by id, adds the jobs
-- with ids beyond them whose times fall among theirs, and sorts both together.
-- A job whose id lags further than _jobs_sorted_up_to searches, as among large concurrent batches, is returned out of
-- order, but still exactly once. A job id as after cannot record that, so the search is then wide: it looks much
-- further, and its cursors start with w.
create or replace function pgbaton._find_by_time(
    filter jsonb, queue_ids integer[], max_rows integer, after text, oldest_first boolean,
    out job_ids bigint[], out next_after text
)
language plpgsql stable
as $$
declare
    v_direction constant integer := case when oldest_first then 1 else -1 end;
    v_end constant bigint := case when oldest_first then 9223372036854775807 else 0 end;
    v_none constant bigint[] := array[-9223372036854775807, 0];
    v_job_id constant bigint := pgbaton._cursor_job_id(after);
    v_is_wide constant boolean := (after !~ '^t') is true;
    v_prefix constant text := case when v_is_wide then 'w' else 't' end;
    v_cursor constant bigint[] := case
        when v_job_id is null then pgbaton._cursor_parts(after, array[3, 6])
        else pgbaton._place_of_job(v_job_id, v_direction)
    end;
    -- Earlier steps have returned all matches up to the id v_start and, beyond it, those in v_returned, which sort no
    -- later than v_cut.
    v_start bigint := greatest(coalesce(v_cursor[1], 9223372036854775807 - v_end), 0);
    v_cut bigint[] := coalesce(v_cursor[2:3], v_none);
    v_returned bigint[] := case
        when v_cut > v_none then pgbaton._jobs_sorted_up_to(v_cut, v_start, v_direction, v_is_wide)
    end;
    -- The current step ends at the id v_stop, and has returned its matches up to the sort key v_last.
    v_stop bigint := abs(v_cursor[4]);
    v_last bigint[] := case when v_stop is null then v_none else v_cursor[5:6] end;
    v_size integer := case when filter ?| '{ids,singleton_key}' then greatest(max_rows, 500) else max_rows end;
    v_ids bigint[];
    v_interleaved bigint[];
    v_remaining integer;
    v_examined integer;
    v_next_cut bigint[];
    v_from bigint;
    v_found record;
    v_is_exhausted boolean := false;
begin
    job_ids := '{}';
    -- A caller that pages by id takes an empty page for the end, so the first step passes all that it has seen.
    if v_job_id is not null then
        select nullif(v_direction * max(v_direction * i.id), v_start) into v_stop
        from unnest(v_returned || v_job_id) as i (id);
    end if;
    for step in 1 .. 4 loop
        -- The next matches by id. A step that is resumed from a cursor finds the same ones again.
        v_ids := '{}';
        v_from := v_start;
        loop
            v_found := pgbaton._find_by_id(filter, queue_ids, v_size, v_from::text, oldest_first);
            v_from := coalesce(v_found.next_after::bigint, v_end);
            v_is_exhausted := v_stop is null and cardinality(v_found.job_ids) < v_size;
            v_stop := coalesce(v_stop, v_from);
            v_ids := v_ids || v_found.job_ids;
            exit when v_direction * v_from >= v_direction * v_stop;
            v_size := least(8 * v_size, 10000);
        end loop;
        select
            array_agg(j.id),
            greatest(max(pgbaton._sort_key(j.created_at, j.id, v_direction)), v_cut, v_last)
        into v_ids, v_next_cut
        from unnest(v_ids) as i (id)
        cross join lateral (select k.id, k.created_at from pgbaton.job as k where k.id = i.id offset 0) as j
        where v_direction * i.id <= v_direction * v_stop;

        -- Jobs that other sessions enqueued during the same time have ids within _max_id_lag of v_stop.
        v_interleaved := case
            when v_stop = v_end or v_next_cut = v_none then '{}'::bigint[]
            else pgbaton._jobs_sorted_up_to(v_next_cut, v_stop, v_direction, v_is_wide)
        end;
        v_ids := array(
            select i.id
            from (select unnest(v_ids || v_interleaved) except select unnest(v_returned)) as i (id)
            cross join lateral (
                select pgbaton._sort_key(k.created_at, k.id, v_direction) as sort_key from pgbaton.job as k
                where k.id = i.id
                offset 0
            ) as j
            where j.sort_key > v_last
            order by j.sort_key
        );

        v_remaining := max_rows - cardinality(job_ids);
        if v_interleaved = '{}' then
            v_examined := least(v_remaining, cardinality(v_ids));
            job_ids := job_ids || v_ids[:v_remaining];
        else
            v_examined := 0;
            loop
                v_found := pgbaton._first_matches(v_ids[v_examined + 1:], filter, queue_ids, v_remaining);
                v_examined := v_examined + v_found.examined;
                job_ids := job_ids || v_found.job_ids;
                v_remaining := max_rows - cardinality(job_ids);
                -- Only a caller that uses next_after is known to go on after a short page.
                exit when v_remaining = 0 or v_examined = cardinality(v_ids) or after ~ '^[tw]';
            end loop;
        end if;
        if v_examined < cardinality(v_ids) then
            select pgbaton._sort_key(k.created_at, k.id, v_direction) into v_last
            from pgbaton.job as k
            where k.id = v_ids[v_examined];
            next_after := v_prefix || array_to_string(v_start || v_cut || v_stop || v_last, '_');
            return;
        elsif v_stop = v_end then
            return;
        end if;
        v_start := v_stop;
        v_cut := v_next_cut;
        v_returned := v_interleaved;
        v_stop := null;
        v_last := v_none;
        exit when cardinality(job_ids) = max_rows or v_is_exhausted;
        v_size := least(4 * v_size, 10000);
    end loop;
    next_after := v_prefix || array_to_string(v_start || v_cut, '_');
end;
$$;
