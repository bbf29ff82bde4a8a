-- The sample of the last week's attempts that findings compares. It is densest where it is most recent.
create or replace function pgbaton._recent_attempts(queue_ids integer[], at timestamptz)
returns pgbaton.attempt_sample[]
language plpgsql stable
as $$
begin
    return array(
        select a
        from unnest('{7 days,1 hour,5 minutes}'::interval[], '{1 hour,5 minutes,-1 microsecond}'::interval[])
            as p (since, until)
        cross join lateral pgbaton._ended_attempts(queue_ids, at - p.since, at - p.until, 3000) as a
        where a.outcome is not null
    );
end;
$$;
