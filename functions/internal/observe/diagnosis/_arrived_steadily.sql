-- Whether jobs of the type finished in nearly every sixteenth of the period, and were not enqueued together. Random
-- traffic that does so is almost never silent for as long.
create or replace function pgbaton._arrived_steadily(
    group_ids integer[], job_type text, since timestamptz, until timestamptz
)
returns boolean
language plpgsql stable
as $$
begin
    return (
        select count(*) >= 14 and max(p.created_at) - min(p.created_at) >= (until - since) / 2
        from pgbaton._probe_history(group_ids, job_type, since, until, 16) as p
    );
end;
$$;
