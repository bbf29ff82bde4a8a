-- The ids of the jobs in these ranges that match the per-job conditions of a filter: key, error, cause, payload,
-- fields, text, holds_key, lost_lease and time of enqueue. Keeps the order of the ranges.
create or replace function pgbaton._matching_jobs(ranges pgbaton.job_range[], filter jsonb, oldest_first boolean)
returns bigint[]
language plpgsql stable
set timezone = 'UTC'
as $$
declare
    v_key constant text := filter ->> 'singleton_key';
    v_payload constant jsonb := filter -> 'payload';
    v_fields constant jsonpath := case when filter ? 'fields' then pgbaton._fields_predicate(filter -> 'fields') end;
    v_after constant timestamptz := (filter ->> 'created_after')::timestamptz;
    v_before constant timestamptz := (filter ->> 'created_before')::timestamptz;
    v_text constant text := lower(filter ->> 'text');
    v_holds_key constant boolean := (filter -> 'holds_key')::boolean;
    v_lost_lease constant boolean := (filter -> 'lost_lease')::boolean;
    v_ranges constant pgbaton.job_range[] := case
        when filter ?| '{error,cause}' then pgbaton._ranges_with_error(ranges, filter, oldest_first) else ranges
    end;
begin
    if num_nonnulls(v_key, v_payload, v_fields, v_after, v_before, v_text, v_holds_key, v_lost_lease) = 0 then
        return array(
            select g.id
            from unnest(v_ranges) with ordinality as r
            cross join lateral generate_series(r.lo, r.hi) as g (id)
            order by r.ordinality, case when oldest_first then g.id else - g.id end
        );
    end if;
    return array(
        select j.id
        from unnest(v_ranges) with ordinality as r
        -- offset 0 forces an index lookup for each row, whatever the table statistics say.
        cross join lateral (
            select k.id from pgbaton.job as k
            where k.id between r.lo and r.hi
                and (v_key is null or k.singleton_key = v_key)
                and (v_after is null or k.created_at > v_after)
                and (v_before is null or k.created_at < v_before)
                and (v_payload is null or k.payload @> v_payload)
                and (v_fields is null or k.payload @@ v_fields)
                and (v_holds_key is null or v_holds_key = (r.is_live and exists (
                    select from only pgbaton.span as s where s.lo = k.id and s.held_key is not null offset 0
                )))
                and (v_lost_lease is null or v_lost_lease = exists (
                    select from pgbaton.lost_attempt as a where a.job_id = k.id offset 0
                ))
                and (v_text is null or position(v_text in lower(concat_ws(
                    chr(10), k.singleton_key, k.payload,
                    (select l.job_type from pgbaton.lane as l where l.id = k.lane_id),
                    (
                        select concat_ws(chr(10), o.last_error, pgbaton._shown_error(r.state, null, o.snooze_message))
                        from pgbaton.job_report as o
                        where o.job_id = k.id
                    )
                ))) > 0)
            offset 0
        ) as j
        order by r.ordinality, case when oldest_first then j.id else - j.id end
    );
end;
$$;
