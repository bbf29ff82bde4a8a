-- Propagates a settled group, which the caller has locked, up the child's tree of groups. Returns free, left or busy,
-- as _settle_group does.
create or replace function pgbaton._settle_wait(wait pgbaton.job_wait)
returns text
language plpgsql volatile
as $$
declare
    v_level integer := 0;
    v_no integer := wait.no;
    v_width bigint := 16;  -- the edges that one group of this level covers
begin
    while v_width < wait.edges loop
        -- Sibling groups that settle concurrently meet at this lock. The loser leaves its group to the next claim.
        perform from pgbaton.job_wait as w
        where w.child_id = wait.child_id and w.level = v_level + 1 and w.no = v_no / 16
        for update skip locked;
        if not found then
            return 'busy';
        end if;
        -- Update the row, so that a transaction whose snapshot misses this settlement fails to lock it.
        update pgbaton.job_wait as w set edges = w.edges
        where w.child_id = wait.child_id and w.level = v_level + 1 and w.no = v_no / 16;
        -- A new statement: it sees what was committed before we got the lock.
        if exists (
            select from pgbaton.job_wait as w
            where w.child_id = wait.child_id and w.level = v_level
                and w.no between v_no / 16 * 16 and v_no / 16 * 16 + 15
                and w.no <> v_no
        ) then
            delete from pgbaton.job_wait as w
            where w.child_id = wait.child_id and w.level <= v_level and w.no = wait.no >> (4 * w.level);
            return 'left';
        end if;
        v_level := v_level + 1;
        v_no := v_no / 16;
        v_width := v_width * 16;
    end loop;
    return 'free';
end;
$$;
