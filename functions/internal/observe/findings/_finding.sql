-- A row of findings. Without a severity, an alert is critical, and any other has that of its kind in _finding_kinds.
create or replace function pgbaton._finding(
    kind text, queue text, since timestamptz, headline text, subject jsonb default '{}', detail text default null,
    advice text default null, action text default null, arguments jsonb default '{}', error text default null,
    cause text default null, severity text default null, is_alert boolean default false
)
returns pgbaton.finding
language plpgsql immutable parallel safe
as $$
begin
    return row(
        kind, coalesce(severity, case when is_alert then 'critical' end), is_alert is true, queue,
        jsonb_strip_nulls(subject), since, headline, cause, left(error, 1000), nullif(detail, ''), advice, action,
        case when action is not null then arguments end
    )::pgbaton.finding;
end;
$$;
