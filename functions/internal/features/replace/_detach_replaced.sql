-- Detaches and returns the unclaimed jobs that a new job replaces: known_id (the job with its dedup id, or null) and
-- the _queued_job of its key. Returns null and detaches nothing if the latter cannot be replaced.
create or replace function pgbaton._detach_replaced(
    queue pgbaton.queue, singleton_key text, known_id bigint, may_replace boolean
)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_queued_id bigint;
    v_detached pgbaton.span[];
begin
    loop
        v_queued_id := pgbaton._queued_job(queue, singleton_key);
        if v_queued_id is not null and not may_replace then
            continue when pgbaton._expire_if_late(v_queued_id);
            return null;
        end if;
        v_detached := case
            when num_nonnulls(known_id, v_queued_id) = 0 then '{}'
            else pgbaton._detach_unclaimed(array_remove(array[known_id, nullif(v_queued_id, known_id)], null))
        end;
        exit when v_queued_id is null or exists (select from unnest(v_detached) as s where s.lo = v_queued_id);
        -- The queued job was claimed. That frees the key under short and stately, but not under exclusive.
        if cardinality(v_detached) > 0 then
            perform pgbaton._insert_spans(v_detached);
        end if;
        if pgbaton._queued_job(queue, singleton_key) = v_queued_id then
            return null;
        end if;
    end loop;
    return v_detached;
end;
$$;
