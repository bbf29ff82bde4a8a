-- Detaches and returns those of the jobs that have never been claimed. Waits for an open claim of any of them.
create or replace function pgbaton._detach_unclaimed(job_ids bigint[])
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_spans constant pgbaton.span[] := pgbaton._detach_jobs(job_ids, array['pending', 'waiting']::pgbaton.job_state[]);
begin
    -- A failed job that is retried after its key has moved on is in these states too, but it was claimed before.
    if exists (select from unnest(v_spans) as s where s.claimed_at is not null) then
        perform pgbaton._insert_spans(
            array(select s::pgbaton.span from unnest(v_spans) as s where s.claimed_at is not null)
        );
    end if;
    return array(select s::pgbaton.span from unnest(v_spans) as s where s.claimed_at is null);
end;
$$;
