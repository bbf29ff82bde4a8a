-- Ends the key batches of these detached holders, whose worker will run no more of their jobs. The caller has locked
-- the batches. Reserved jobs lose their token and may join another batch; cancelled ones become stopped. Returns the
-- spans of both, as they were before.
create or replace function pgbaton._end_key_batches(holders pgbaton.span[], lease_token bigint)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_rest constant pgbaton.span[] := array(
        select s from only pgbaton.span as s
        where s.lease_token = _end_key_batches.lease_token and pgbaton._is_in_key_batch(s)
            and ((s.queue_id, s.singleton_key) in (
                select h.queue_id, h.held_key from unnest(holders) as h where h.held_key is not null
            )) is true
    );
    v_cancelled constant bigint[] := array(select r.lo from unnest(v_rest) as r where r.state = 'cancelling');
begin
    update only pgbaton.span as s set lease_token = null
    where s.lo = any (array(select r.lo from unnest(v_rest) as r where r.state = 'waiting'));
    if cardinality(v_cancelled) > 0 then
        perform pgbaton._archive(pgbaton._detach_jobs(v_cancelled, '{cancelling}'), 'stopped');
    end if;
    return v_rest;
end;
$$;
