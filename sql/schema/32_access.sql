-- Grants that restrict roles to some queues, and the audit log of operator actions.

create table pgbaton.queue_grant (
    queue_id integer not null,
    role_name name not null,
    action text not null,
    granted_at timestamptz not null,
    role_id oid,
    server_id bigint,
    constraint queue_grant_pkey primary key (queue_id, role_name, action),
    constraint queue_grant_action_check check (action in ('enqueue', 'work', 'operate', 'monitor', 'none'))
);
comment on table pgbaton.queue_grant is
'Restricts roles to named queues. A role with a row here, or a member of such a role, may do only what its rows allow.';
comment on column pgbaton.queue_grant.queue_id is 'The queue; 0 with the action none.';
comment on column pgbaton.queue_grant.role_name is 'The role, unless role_id names one on this server.';
comment on column pgbaton.queue_grant.action is
'enqueue, work, operate or monitor. none keeps a role restricted that has lost grants.';
comment on column pgbaton.queue_grant.granted_at is 'When it was granted.';
comment on column pgbaton.queue_grant.role_id is
'The role, under any name; null if it is gone. Not a regrole, which cannot be restored without its role.';
comment on column pgbaton.queue_grant.server_id is
'The _server_id for which role_id is valid. 0 if the role is missing since a restore; null if it was dropped.';

create index queue_grant_role_name_idx on pgbaton.queue_grant (role_name);
create index queue_grant_role_id_idx on pgbaton.queue_grant (server_id, role_id);

create table pgbaton.audit (
    id bigint generated always as identity constraint audit_pkey primary key,
    at timestamptz not null,
    actor text not null,
    action text not null,
    queue text,
    job_id bigint,
    singleton_key text,
    reason text
);
comment on table pgbaton.audit is 'The log of operator actions.';
comment on column pgbaton.audit.id is 'Entry number.';
comment on column pgbaton.audit.at is 'When the action was taken.';
comment on column pgbaton.audit.actor is 'The calling role.';
comment on column pgbaton.audit.action is 'Function that was called.';
comment on column pgbaton.audit.queue is 'Queue concerned.';
comment on column pgbaton.audit.job_id is 'Job concerned.';
comment on column pgbaton.audit.singleton_key is 'Key concerned.';
comment on column pgbaton.audit.reason is 'The reason that the operator gave, or details of the action.';

-- health: the jobs that claims set aside.
create index audit_set_aside_idx on pgbaton.audit (at) where action = 'set_aside';
-- list_audit: the entries of a queue, and of a job.
create index audit_queue_idx on pgbaton.audit (queue, id);
create index audit_job_id_idx on pgbaton.audit (job_id, id) where job_id is not null;
-- Maintenance: the pauses that handlers asked for.
create index audit_handler_pause_idx on pgbaton.audit (queue, id)
where (job_id is not null and action in ('pause_tenant', 'pause_queue')) is true;

create type pgbaton.audit_entry as (
    id bigint,
    at timestamptz,
    actor text,
    action text,
    queue text,
    job_id bigint,
    singleton_key text,
    reason text,
    change text
);
comment on type pgbaton.audit_entry is
'An entry of the audit log.
actor: the role that called.
action: the function that was called.
change: what it changed in a setting, limit, pause or schedule, from what to what; null if nothing.
May be null: queue, job_id, singleton_key, reason, change.';

create table pgbaton.setting_change (
    at timestamptz not null,
    audit_id bigint not null,
    queue text,
    change text not null,
    changed_values jsonb,
    constraint setting_change_pkey primary key (at, audit_id)
);
comment on table pgbaton.setting_change is
'The audit entries that changed a setting, with the old and new values. A row counts only while its entry exists. There
is no foreign key, so that the owner can truncate the audit log.';
comment on column pgbaton.setting_change.at is 'As audit.at.';
comment on column pgbaton.setting_change.audit_id is 'Its audit entry.';
comment on column pgbaton.setting_change.queue is 'Queue concerned; null for a setting of the whole database.';
comment on column pgbaton.setting_change.change is 'What changed, from what to what.';
comment on column pgbaton.setting_change.changed_values is
'The same for a setting or limit, as an array of objects with setting, from and to. A value has a text, seconds, or both
for a rate.';

-- setting_changes: the changes of a queue.
create index setting_change_queue_idx on pgbaton.setting_change (queue, at, audit_id);
