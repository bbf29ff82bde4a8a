-- A row of findings. A null severity or is_alert stands for that of its kind in _health_finding_kinds.
create or replace function pgbaton._finding(
    kind text, queue text, since timestamptz, headline text, subject jsonb default '{}', detail text default null,
    advice text default null, action text default null, arguments jsonb default '{}', error text default null,
    cause text default null, severity text default null, is_alert boolean default null
)
returns pgbaton.finding
language plpgsql immutable parallel safe
as $$
begin
    return row(
        kind, severity, is_alert, queue, jsonb_strip_nulls(subject), since, headline, cause, left(error, 1000),
        nullif(detail, ''), advice, action, case when action is not null then arguments end
    )::pgbaton.finding;
end;
$$;
