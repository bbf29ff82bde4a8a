-- Builds a wait_cause. actions: from _cause_action, the preferred one first.
create or replace function pgbaton._wait_cause(
    kind text, job_id bigint, queue text, headline text, advice text default null, actions jsonb default null,
    since timestamptz default null, until timestamptz default null, error text default null,
    blocker_id bigint default null
)
returns pgbaton.wait_cause
language plpgsql immutable
as $$
begin
    return row(
        kind, job_id, queue, blocker_id, since, until, headline, error, nullif(advice, ''), actions -> 0 ->> 'action',
        actions -> 0 -> 'arguments', coalesce(actions - 0, '[]')
    )::pgbaton.wait_cause;
end;
$$;
