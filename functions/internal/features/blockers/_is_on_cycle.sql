-- Whether a job waits for itself, following watched parents and key holders for up to 1,000 steps. True only for the
-- child with the lowest id on the cycle, so the walk ends at once for a job whose parents are older.
create or replace function pgbaton._is_on_cycle(job_id bigint)
returns boolean
language plpgsql volatile
as $$
declare
    v_id bigint := job_id;
    v_parent_id bigint;
    v_span pgbaton.span;
begin
    for v_step in 1 .. 1000 loop
        select w.parent_id into v_parent_id from pgbaton.job_wait as w
        where w.child_id = v_id and w.level = 0
        order by w.child_id, w.level, w.no
        limit 1;
        if found and v_id < job_id then
            return false;
        elsif found then
            v_id := v_parent_id;
        else
            select s.lo into v_id from pgbaton._key_holders(v_span.queue_id, v_span.singleton_key) as s
            where v_span.state = 'waiting';
        end if;
        exit when v_id is null;
        v_span := pgbaton._live_span(v_id);
        exit when v_span.lo is null;
        if v_id = job_id then
            return true;
        end if;
    end loop;
    return false;
end;
$$;
