-- Raises PB006 if _superseded_by finds a successor for this dead letter.
create or replace function pgbaton._refuse_superseded(span pgbaton.span, is_in_place boolean)
returns void
language plpgsql volatile
as $$
declare
    v_successor_id constant bigint := pgbaton._superseded_by(span, is_in_place);
begin
    if v_successor_id is not null then
        raise exception using
            errcode = 'PB006',
            message = format('job %s was superseded by job %s and must not run after it', span.lo, v_successor_id),
            hint = 'Discard it with pgbaton.skip_job(), or enqueue its payload as a new job.';
    end if;
end;
$$;
