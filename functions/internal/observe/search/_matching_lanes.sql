-- The lanes of these queues that match the job type and tags of a filter; null if it has neither. Scans the lanes.
create or replace function pgbaton._matching_lanes(filter jsonb, queue_ids integer[])
returns integer[]
language plpgsql stable
as $$
declare
    v_type constant text := filter ->> 'job_type';
    v_tags constant text[] := array(select jsonb_array_elements_text(nullif(filter -> 'tags', 'null')));
begin
    if v_type is null and cardinality(v_tags) = 0 then
        return null;
    end if;
    return array(
        select l.id from pgbaton.lane as l
        where (queue_ids is null or l.queue_id = any (queue_ids))
            and (v_type is null or l.job_type = v_type) and l.tags @> v_tags
    );
end;
$$;
