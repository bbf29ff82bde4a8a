-- Makes answers of the jobs that map_rows sent up to 0.8.0. An erased job becomes a forgotten answer, so that an
-- earlier one does not pass for the latest.
create or replace function pgbaton._convert_dedup_ids(queue_id integer, version_tag text, map_paths jsonpath[])
returns void
language plpgsql volatile
as $$
begin
    insert into pgbaton.answer (
        queue_id, row_hash, ordinal, values_hash, corrected_hash, key_hash, version_tag, dedup_id, job_id, state
    )
    select
        d.queue_id, r.hash, row_number() over (partition by r.hash order by d.created_at, d.job_id),
        coalesce(v.original, v.present), case when v.original is not null then v.present end,
        nullif(substr(v.present, 33, 8), int8send(0)), _convert_dedup_ids.version_tag,
        case when v.present is not null then d.dedup_id end, case when v.present is null then d.job_id end,
        case when v.present is null then 'stopped'::pgbaton.job_state end
    from pgbaton.dedup as d
    cross join pgbaton._row_hash_of(d.dedup_id) as r (hash)
    left join lateral (
        select
            pgbaton._values_hash(j.payload, j.singleton_key, t.tag, map_paths) as present,
            (
                select pgbaton._values_hash(c.old_payload, j.singleton_key, t.tag, map_paths)
                from pgbaton.job_correction as c
                where c.job_id = j.id and c.ordinal = 1
            ) as original
        from pgbaton.job as j
        cross join lateral (
            select min(u.tag) as tag from pgbaton.lane as l, unnest(l.tags) as u (tag)
            where l.id = j.lane_id and starts_with(u.tag, 'tenant:')
        ) as t
        where j.id = d.job_id
        offset 0
    ) as v on true
    where d.queue_id = _convert_dedup_ids.queue_id;
    perform pgbaton._record_answers(array(
        select d.job_id from pgbaton.dedup as d where d.queue_id = _convert_dedup_ids.queue_id
    ));
end;
$$;
