-- A duration as a person would say it, in one unit.
create or replace function pgbaton._duration_text(duration interval)
returns text
language plpgsql immutable parallel safe
as $$
declare
    v_seconds constant numeric := greatest(extract(epoch from duration), 0);
begin
    return case
        when duration is null then null
        when v_seconds < 1 then round(v_seconds * 1000) || ' ms'
        when v_seconds < 10 and round(v_seconds, 1) <> round(v_seconds) then round(v_seconds, 1) || ' seconds'
        when v_seconds < 120 and v_seconds <> 60 then pgbaton._count_text(round(v_seconds)::bigint, 'second')
        when v_seconds < 7200 and v_seconds <> 3600 then pgbaton._count_text(div(v_seconds, 60)::bigint, 'minute')
        when v_seconds < 172800 and v_seconds <> 86400 then pgbaton._count_text(div(v_seconds, 3600)::bigint, 'hour')
        else pgbaton._count_text(div(v_seconds, 86400)::bigint, 'day')
    end;
end;
$$;
