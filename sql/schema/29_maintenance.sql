-- The state that maintenance keeps between runs, and the result of health checks.

create table pgbaton.heal_place (
    is_only boolean not null default true constraint heal_place_pkey primary key
    constraint heal_place_is_only_check check (is_only),
    queue_id integer not null,
    singleton_key text not null,
    cursors jsonb not null default '{}'
);
comment on table pgbaton.heal_place is
'At most one row: the key at which run_maintenance continues its search for keys to repair.';
comment on column pgbaton.heal_place.is_only is 'Always true.';
comment on column pgbaton.heal_place.queue_id is 'Queue of that key.';
comment on column pgbaton.heal_place.singleton_key is 'The key.';
comment on column pgbaton.heal_place.cursors is
'By name: where other searches and tasks continue, and what the next run must know of unfinished work and timeouts.';

create table pgbaton.upkeep_failure (
    name text not null constraint upkeep_failure_pkey primary key,
    failed_since timestamptz not null,
    failed_at timestamptz not null,
    code text not null,
    message text not null
);
comment on table pgbaton.upkeep_failure is
'Maintenance steps that are failing, for health(). A row is deleted when its step succeeds, or twelve
minutes after a single job, key or lane last failed.';
comment on column pgbaton.upkeep_failure.name is
'The step and, in quotes if known, what it failed on: a job, key, schedule or lane.';
comment on column pgbaton.upkeep_failure.failed_since is 'When it first failed.';
comment on column pgbaton.upkeep_failure.failed_at is 'When it last failed.';
comment on column pgbaton.upkeep_failure.code is 'SQLSTATE of the last error.';
comment on column pgbaton.upkeep_failure.message is 'The last error.';

create type pgbaton.health_check as (
    check_name text,
    status text,
    detail text
);
comment on type pgbaton.health_check is
'A check of health().
status: ok, warn or bad.
detail: what was seen and what to do.';
