-- Validates the rows of a chunk before it is staged, and returns its waits. Raises PB002, PB003, PB005, PB011, 2202E,
-- 22004, 22023 or 22P02.
create or replace function pgbaton._check_chunk(
    queue pgbaton.queue, chunk pgbaton.spark_chunk, afters text[], on_faileds text[]
)
returns jsonb[]
language plpgsql volatile
as $$
declare
    v_with_null text;  -- name of an array
    v_waits jsonb[];
begin
    perform pgbaton._check_batch(queue, chunk.payloads, chunk.singleton_keys);
    -- Each task has a new session, which would have to plan all statements below.
    if num_nonnulls(
        chunk.priorities, chunk.job_types, chunk.tags, chunk.run_ats, chunk.dedup_ids, chunk.order_nos, afters,
        on_faileds, chunk.expires_ats, chunk.expires_ins
    ) = 0 then
        return null;
    end if;
    perform
        pgbaton._check_flat(o.name, o.dimensions),
        pgbaton._check_same_length('payloads', cardinality(chunk.payloads), o.name, o.length)
    from (
        values ('priorities', cardinality(chunk.priorities), array_ndims(chunk.priorities)),
        ('job_types', cardinality(chunk.job_types), array_ndims(chunk.job_types)),
        ('tags', cardinality(chunk.tags), array_ndims(chunk.tags)),
        ('run_ats', cardinality(chunk.run_ats), array_ndims(chunk.run_ats)),
        ('dedup_ids', cardinality(chunk.dedup_ids), array_ndims(chunk.dedup_ids)),
        ('order_nos', cardinality(chunk.order_nos), array_ndims(chunk.order_nos)),
        ('expires_ats', cardinality(chunk.expires_ats), array_ndims(chunk.expires_ats)),
        ('expires_ins', cardinality(chunk.expires_ins), array_ndims(chunk.expires_ins)),
        ('afters', cardinality(afters), array_ndims(afters)),
        ('on_faileds', cardinality(on_faileds), array_ndims(on_faileds))
    ) as o (name, length, dimensions);
    v_with_null := case
        when array_position(chunk.priorities, null) is not null then 'priorities'
        when array_position(chunk.job_types, null) is not null then 'job_types'
        when array_position(chunk.tags, null) is not null then 'tags'
    end;
    if v_with_null is not null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = format('%s has a null entry', v_with_null),
            hint = 'Pass the default instead, 100, '''' or {}; null for the whole array if all rows have it.';
    end if;
    perform pgbaton._check_labels(d.job_type, pgbaton._normalize_tags(coalesce(d.tags, '{}')::text[]))
    from (select distinct unnest(chunk.job_types) as job_type, unnest(chunk.tags) as tags) as d;
    if queue.has_tenants then
        perform pgbaton._check_tenant_tags(queue, d.tags::text[])
        from (select distinct unnest(chunk.tags) as tags) as d;
    elsif chunk.tags is not null then
        perform pgbaton._refuse_ignored_tenant(queue, d.tags::text[])
        from (select distinct unnest(chunk.tags) as tags) as d;
    end if;
    perform pgbaton._check_dedup_id(d.dedup_id, 'skip', d.ordinal)
    from unnest(chunk.dedup_ids) with ordinality as d (dedup_id, ordinal)
    where pgbaton._is_blank(d.dedup_id) or octet_length(d.dedup_id) > 1024;
    perform pgbaton._check_run_at(r.run_at, null) from unnest(chunk.run_ats) as r (run_at)
    where r.run_at is not null;
    perform pgbaton._check_deadline(d.expires_at, d.expires_in)
    from (select distinct unnest(chunk.expires_ats) as expires_at, unnest(chunk.expires_ins) as expires_in) as d;
    if chunk.expires_ats is not null and chunk.run_ats is not null then
        perform pgbaton._refuse_late_jobs(count(*), min(d.expires_at))
        from unnest(chunk.run_ats, chunk.expires_ats) as d (run_at, expires_at)
        where d.run_at >= d.expires_at and d.run_at > pgbaton._now()
        having count(*) > 0;
    end if;
    v_waits := pgbaton._parse_dependencies(afters, on_faileds, chunk.run_ats);
    -- The commit checks the parents again, since they may be deleted before then.
    perform pgbaton._require_row_parents(pgbaton._new_row_dependencies(queue, chunk.run_id, v_waits, chunk.dedup_ids));
    return v_waits;
end;
$$;
