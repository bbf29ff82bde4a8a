-- Locks the permits for up to wanted further jobs of a queue, and returns in admitted how many may start. Never waits:
-- it skips locked permits, and admits none while the limits are being changed. From then on the limits cannot change
-- until the transaction ends.
-- before: how many jobs of this queue the claim has already admitted. permits: those that it has already locked; the
-- new ones are appended, with their usage before this claim. free: the candidates that _queues_with_capacity returned
-- when asked for most of each limit. kinds: the limits to apply.
create or replace function pgbaton._acquire_permits(
    queue_id integer, wanted bigint, before bigint, free pgbaton.permit[], most bigint,
    inout permits pgbaton.permit[], out admitted bigint, kinds pgbaton.limit_kind[] default '{running,rate,burst}'
)
language plpgsql volatile
as $$
declare
    v_free cursor (a_candidates pgbaton.permit[], a_taken integer[]) for
        select k.no, k.version, c.units, c.used
        from unnest(a_candidates) as c
        cross join lateral (
            -- Lock exactly this version. If it is locked or gone, another claim is using the permit.
            select p.no, p.version from pgbaton.permit as p
            where p.queue_id = c.queue_id and p.kind = c.kind and p.no = c.no and p.version = c.version
            for update skip locked
        ) as k
        where c.no not in (select unnest(a_taken));
    v_limit pgbaton.queue_limit;
    v_permit record;
    v_candidates pgbaton.permit[];
    v_asked bigint;  -- how many candidates were requested; if all came, there may be more
    v_need bigint;
    v_excess bigint;
begin
    admitted := wanted;
    if not pg_try_advisory_xact_lock_shared(pgbaton._advisory_class('queue limits'), queue_id) then
        admitted := 0;  -- the limits are being changed
        return;
    end if;
    for v_limit in
        select l.* from pgbaton.queue_limit as l
        where l.queue_id = _acquire_permits.queue_id and l.kind = any (kinds)
        order by l.kind
    loop
        v_excess := case when v_limit.last_no > v_limit.permits then pgbaton._excess_permits(v_limit) else 0 end;
        select before + admitted + v_excess - coalesce(sum(p.units - p.used), 0) into v_need
        from unnest(permits) as p
        where p.queue_id = _acquire_permits.queue_id and p.kind = v_limit.kind;
        v_candidates := array(
            select f::pgbaton.permit from unnest(free) as f
            where f.queue_id = _acquire_permits.queue_id and f.kind = v_limit.kind
        );
        v_asked := most;
        loop
            -- Lock one at a time: a permit that is locked but not needed would keep other workers from starting jobs.
            open v_free(v_candidates, array(
                select p.no from unnest(permits) as p
                where p.queue_id = _acquire_permits.queue_id and p.kind = v_limit.kind
            ));
            while v_need > 0 loop
                fetch v_free into v_permit;
                exit when not found;
                permits := permits || row(
                    queue_id, v_limit.kind, v_permit.no, v_permit.version, v_permit.units, v_permit.used, null, null,
                    null
                )::pgbaton.permit;
                v_need := v_need - (v_permit.units - v_permit.used);
            end loop;
            close v_free;
            exit when v_need <= 0 or cardinality(v_candidates) < v_asked;
            v_asked := 2 * v_asked;
            v_candidates := pgbaton._free_permits(v_limit, v_candidates[cardinality(v_candidates)].no, v_asked);
        end loop;
        admitted := greatest(admitted - greatest(v_need, 0), 0);
        exit when admitted = 0;
    end loop;
end;
$$;
