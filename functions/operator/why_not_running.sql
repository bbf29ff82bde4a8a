-- The rows of wait_causes as text: the immediate reason first, and each cause with its advice and the calls that
-- resolve it. The wording may change, so a program should read the rows. It reads up to 10,000 of the jobs that it
-- waits for. Raises PB002 or 22004.
create or replace function pgbaton.why_not_running(job_id bigint)
returns text
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
begin
    return (
        select string_agg(concat_ws(
            ' ', concat(c.headline, ' (' || w.times || ')', '.'), 'Error: ' || rtrim(c.error, '.') || '.', c.advice,
            'Call ' || w.calls || '.'
        ), ' ' order by c.ordinality)
        from pgbaton.wait_causes(job_id) with ordinality as c
        cross join lateral (
            select
                nullif(concat_ws(', ', 'since ' || c.since, 'until ' || c.until), '') as times,
                pgbaton._call_text(c.action, c.arguments)
                || concat(string_agg(' or ' || pgbaton._call_text(a.action, a.arguments), '')) as calls
            from jsonb_to_recordset(c.alternatives) as a (action text, arguments jsonb)
        ) as w
    );
end;
$$;
