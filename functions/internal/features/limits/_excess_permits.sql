-- After max_running was lowered: how many of the permits above the new size are still in use. Deletes those permits
-- once none is. If another claim has locked one, it returns the size of the limit instead of waiting, so that the
-- caller admits nothing.
create or replace function pgbaton._excess_permits(of_limit pgbaton.queue_limit)
returns bigint
language plpgsql volatile
as $$
declare
    v_excess record;
begin
    -- Lock all of them, so that one claim at a time decides. Two could each count on the same spare capacity.
    select count(*) as number, count(k.no) as locked, count(*) filter (where h.used > 0) as used into v_excess
    from pgbaton._permits(of_limit, pgbaton._now()) as h
    left join lateral (
        select p.no from pgbaton.permit as p
        where p.queue_id = of_limit.queue_id and p.kind = of_limit.kind and p.no = h.no and p.version = h.version
        for update skip locked
    ) as k on true
    where h.no > of_limit.permits;
    if v_excess.locked < v_excess.number then
        return of_limit.size;
    elsif v_excess.used = 0 then
        perform from pgbaton.queue_limit as l
        where l.queue_id = of_limit.queue_id and l.kind = of_limit.kind
        for no key update skip locked;
        if found then
            delete from pgbaton.permit as p
            where p.queue_id = of_limit.queue_id and p.kind = of_limit.kind and p.no > of_limit.permits;
            update pgbaton.queue_limit as l set last_no = l.permits
            where l.queue_id = of_limit.queue_id and l.kind = of_limit.kind;
        end if;
    end if;
    return v_excess.used;
end;
$$;
