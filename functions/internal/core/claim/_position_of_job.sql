-- A position up to which a lane has at least this many claimable jobs from head on; null if it may have fewer.
-- is_plain: the lane belongs to a standard queue. Locks nothing.
create or replace function pgbaton._position_of_job(lane_id integer, is_plain boolean, head bigint, jobs bigint)
returns bigint
language plpgsql volatile
as $$
begin
    if is_plain then
        return (
            select n.position from (
                select s.position, sum((s.hi - s.lo + 1)::integer) over w as total from pgbaton.ready_span as s
                where s.lane_id = _position_of_job.lane_id and s.position >= head
                window w as (order by s.lane_id, s.position rows unbounded preceding)
            ) as n
            where n.total >= jobs
            limit 1
        );
    end if;
    return (
        select s.position from only pgbaton.span as s
        where s.lane_id = _position_of_job.lane_id and s.ready and s.position >= head
        order by s.lane_id, s.position
        offset jobs - 1 limit 1
    );
end;
$$;
