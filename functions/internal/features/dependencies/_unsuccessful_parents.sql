-- Returns the parents that have failed, were replaced or finished without completing. They affect a new child at once,
-- even while it watches another parent.
create or replace function pgbaton._unsuccessful_parents(parent_ids bigint[])
returns bigint[]
language plpgsql volatile
as $$
begin
    return array(
        select p.id from unnest(parent_ids) as p (id)
        where case
            when exists (
                select from pgbaton.span as s where pgbaton._covers(s.lo, s.hi, p.id) and s.state <> 'failed' offset 0
            ) then false
            else not exists (
                select from pgbaton.job_history as h
                where pgbaton._covers(h.lo, h.hi, p.id) and h.state = 'completed'
                offset 0
            )
        end
    );
end;
$$;
