-- Splits what ended_jobs will return between two offsets into id ranges that can be read in parallel: at most
-- max_ranges, each of about jobs_per_range jobs or more. Returns no row if there are no jobs. Reads what finished or
-- failed since an hour before after, and what vacuum has not summarized yet. Raises what ended_jobs raises for
-- invalid offsets.
create or replace function pgbaton.ended_jobs_ranges(
    after jsonb,
    until jsonb,
    queue text default null,
    jobs_per_range bigint default 50000,
    max_ranges integer default 16
)
returns setof pgbaton.id_range
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
set jit = off
as $$
declare
    v_queue_ids constant integer[] := pgbaton._queue_filter(queue, 'monitor');
begin
    perform pgbaton._check_offset('after', after);
    perform pgbaton._check_offset('until', until);
    perform pgbaton._check_offset_reached(after, until);
    if jobs_per_range < 1 or max_ranges < 1 then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'jobs_per_range and max_ranges must be at least 1',
            hint = 'Omit them for the defaults.';
    end if;
    return query
    with ended as (
        select
            e.lo, e.hi, e.hi - e.lo + 1 as jobs,
            sum(e.hi - e.lo + 1) over (order by e.lo) as running,
            sum(e.hi - e.lo + 1) over () as total
        from pgbaton._finished_between(after, until) as e
        where v_queue_ids is null or e.queue_id = any (v_queue_ids)
    ), numbered as (
        select
            e.lo, e.hi, e.jobs,
            div(e.running - 1, greatest(jobs_per_range, ceil(e.total / max_ranges))) as range_number
        from ended as e
    )
    select min(p.lo), max(p.hi), sum(p.jobs)::bigint from numbered as p group by p.range_number order by 1;
end;
$$;
