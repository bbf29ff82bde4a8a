-- Candidate ids for a search by key. They include every match beyond the id start, up to last_id or, if that is null,
-- up to the end. job_ids is null if the caller must scan the live jobs instead.
create or replace function pgbaton._find_by_key(
    filter jsonb, queue_ids integer[], start bigint, oldest_first boolean, out job_ids bigint[], out last_id bigint
)
language plpgsql stable
as $$
declare
    v_key constant text := filter ->> 'singleton_key';
    v_states constant jsonb := coalesce(filter -> 'states', '[]');
    v_unfinished constant jsonb := jsonb '["waiting", "pending", "active", "retry", "unknown_retry", "cancelling"]';
    v_max_matches constant integer := 500;
    v_max_stored constant integer := 4096;
begin
    if v_states <> '[]' and v_states <@ (v_unfinished || '"failed"') then
        job_ids := case when v_states <@ v_unfinished then pgbaton._live_ids_of_key(queue_ids, v_key) end;
        if job_ids is null then
            -- The index also holds the key's history. If that is long, scanning the live jobs is the safer choice.
            job_ids := array(select k.id from pgbaton.job as k where k.singleton_key = v_key limit v_max_stored);
            job_ids := case when cardinality(job_ids) < v_max_stored then job_ids end;
        end if;
        return;
    end if;
    -- Ordered by key as well, so that the planner cannot prefer the primary key.
    if oldest_first then
        job_ids := array(
            select k.id from pgbaton.job as k
            where (k.singleton_key, k.id) > (v_key, start) and k.singleton_key <= v_key
            order by k.singleton_key, k.id
            limit v_max_matches + 1
        );
    else
        job_ids := array(
            select k.id from pgbaton.job as k
            where (k.singleton_key, k.id) < (v_key, start) and k.singleton_key >= v_key
            order by k.singleton_key desc, k.id desc
            limit v_max_matches + 1
        );
    end if;
    last_id := case when cardinality(job_ids) > v_max_matches then job_ids[v_max_matches] end;
    job_ids := coalesce(job_ids[:v_max_matches], '{}');
end;
$$;
