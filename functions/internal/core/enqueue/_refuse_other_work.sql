-- Raises PB006 if the dedup id belongs to a job that is _other_work than a new job in the lane.
-- row_no: the new job's number in a list, for messages.
create or replace function pgbaton._refuse_other_work(
    queue pgbaton.queue, dedup_id text, lane_id integer, row_no bigint default null, replaces boolean default false
)
returns void
language plpgsql volatile
as $$
declare
    v_other record;
begin
    select o.job_id, o.difference into v_other
    from pgbaton._other_work(queue.id, dedup_id, lane_id, replaces) as o;
    if found then
        raise exception using
            errcode = 'PB006',
            message = format(
                'dedup_id%s belongs to job %s of queue "%s", which has another %s', ' ' || row_no, v_other.job_id,
                queue.name, v_other.difference
            ),
            hint = format(
                'All jobs of a queue share its ids. Put the %s into the dedup_id%s.', v_other.difference,
                case when v_other.difference = 'job type' then ', as the task_dedup_id of a task does' end
            );
    end if;
end;
$$;
