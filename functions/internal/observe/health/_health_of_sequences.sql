-- The check of health() on sequences that are behind the stored jobs.
create or replace function pgbaton._health_of_sequences()
returns table (check_name text, is_warn boolean, is_bad boolean, detail text)
language plpgsql stable
as $$
declare
    v_behind constant text := (select string_agg(b.sequence::text, ', ') from pgbaton._sequences_behind() as b);
begin
    check_name := 'sequences';
    is_warn := v_behind is not null;
    is_bad := is_warn;
    detail := case
        when v_behind is null then 'No sequence is behind the stored jobs.'
        else format(
            'Sequences are behind the stored jobs, as on a logical subscriber: %s. Enqueues and claims are refused. '
            'After a switch-over, call repair_sequences().', v_behind
        )
    end;
    return next;
end;
$$;
