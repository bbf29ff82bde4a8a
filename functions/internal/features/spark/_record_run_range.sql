-- Records the jobs that a statement or chunk added to a part of a run: their number, and their ids from _id_ranges.
create or replace function pgbaton._record_run_range(
    queue_id integer, run_id text, part integer, day date, jobs integer, los bigint[], his bigint[]
)
returns void
language plpgsql volatile
as $$
begin
    if jobs > 0 then
        insert into pgbaton.enqueue_range (run_id, lo, queue_id, part, day, jobs, los, his, producer)
        values (run_id, los[1], queue_id, part, day, jobs, los, his, pgbaton._actor());
    end if;
end;
$$;
