-- Builds a cause. Unless named is given, its sentence names its own actions.
create or replace function pgbaton._cause(
    kind text,
    job_id bigint,
    queue text,
    headline text,
    sentence text,
    advice text default null,
    actions jsonb default null,
    since timestamptz default null,
    until timestamptz default null,
    error text default null,
    blocker_id bigint default null,
    named jsonb default null
)
returns pgbaton.cause
language plpgsql immutable
as $$
begin
    return row(
        kind, job_id, queue, blocker_id, since, until, headline, error, nullif(advice, ''), actions, sentence,
        coalesce(named, actions)
    )::pgbaton.cause;
end;
$$;
