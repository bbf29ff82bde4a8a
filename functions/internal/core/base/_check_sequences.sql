-- Raises 55000 if a sequence is behind. Otherwise records the successful check for the session, and returns true.
create or replace function pgbaton._check_sequences()
returns boolean
language plpgsql volatile
as $$
declare
    v_names constant text := (select string_agg(b.sequence::text, ', ') from pgbaton._sequences_behind() as b);
begin
    if v_names is not null then
        raise exception using
            errcode = 'object_not_in_prerequisite_state',
            message = format('sequences are behind the stored jobs: %s', v_names),
            hint = 'Logical replication does not copy sequences. After a switch-over, call pgbaton.repair_sequences().';
    end if;
    return set_config('pgbaton.sequences_checked', 'on', false) = 'on';
end;
$$;
