-- Retries (is_in_place) or requeues locked dead letters that are not superseded, in the given order, and returns how
-- many. Omits those that the queue's policy or a dependency refuses.
create or replace function pgbaton._revive_jobs(job_ids bigint[], is_in_place boolean, extra_attempts integer)
returns bigint
language plpgsql volatile
as $$
declare
    v_spans pgbaton.span[] := array(
        select s.span from unnest(job_ids) with ordinality as i (id, ordinal)
        cross join lateral (select n from only pgbaton.span as n where n.lo = i.id offset 0) as s (span)
        order by i.ordinal
    );
    v_obstacles constant bigint[] := pgbaton._lock_keys_to_revive(v_spans, is_in_place);
begin
    if v_obstacles is not null then
        v_spans := array(
            select u.span from (select unnest(v_spans) as span, unnest(v_obstacles) as obstacle) as u
            where u.obstacle is null
        );
    end if;
    return pgbaton._revive_in_parts(v_spans, is_in_place, extra_attempts);
end;
$$;
