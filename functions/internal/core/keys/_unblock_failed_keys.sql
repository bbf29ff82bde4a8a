-- Passes on the batons of failed jobs in those of the queues that are FIFO with on_exhausted = continue. Handles at
-- most 1000 jobs per queue, and skips locked ones. Returns the queues in which failed holders remain.
create or replace function pgbaton._unblock_failed_keys(queue_ids integer[])
returns setof integer
language plpgsql volatile
as $$
declare
    v_id integer;
begin
    for v_id in
        select q.id from pgbaton.queue as q
        where q.id = any (queue_ids) and q.policy = 'fifo' and q.on_exhausted = 'continue'
        order by q.id
    loop
        perform pgbaton._release_failed_keys(array(
            select s.lo from only pgbaton.span as s
            where s.lo = any (array(select h.lo from pgbaton._failed_holders(v_id) as h (lo)))
            order by s.lo
            limit pgbaton._row_limit_in_time(1000)
            for update skip locked
        ));
        if exists (select from pgbaton._failed_holders(v_id)) then
            return next v_id;
        end if;
    end loop;
end;
$$;
