-- Writes staged rows of one lane to pgbaton.job and returns their ids, so that the commit, which runs in a single
-- session, need not write the payloads. The rows are not jobs until the commit inserts their spans. Does nothing and
-- returns null unless _accepts_stored_jobs. Raises what _lane_id raises.
create or replace function pgbaton._store_staged(
    queue pgbaton.queue, at timestamptz, payloads jsonb[], singleton_keys text[], run_ats timestamptz[],
    priority integer, job_type text, tags text
)
returns bigint[]
language plpgsql volatile
as $$
declare
    v_day constant date := pgbaton._day(at);
    v_lane_id integer;
    v_ids bigint[];
begin
    if not pgbaton._accepts_stored_jobs(queue, singleton_keys, run_ats) then
        return null;
    end if;
    -- Staging does not hold the queue's policy lock, so this lock keeps maintenance from deleting the lane.
    perform pg_advisory_xact_lock_shared(pgbaton._advisory_class('maintenance'), 3), pgbaton._require_sequences();
    v_lane_id := pgbaton._lane_id(queue, priority, job_type, tags::text[]);
    if not pgbaton._is_read_committed() then
        perform from pgbaton.lane as l where l.id = v_lane_id for key share;
    end if;
    v_ids := array(
        select case when n.no = 1 then pgbaton._next_job_id() else nextval('pgbaton.job_id_seq') end
        from (select generate_series(1, cardinality(payloads)) as no) as n
    );
    insert into pgbaton.job (id, created_at, day, lane_id, singleton_key, payload)
    select unnest(v_ids), at, v_day, v_lane_id, unnest(singleton_keys), unnest(payloads);
    return v_ids;
end;
$$;
