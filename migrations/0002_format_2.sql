-- locks: queue, lane, job, span, job_history, job_report, job_error, dedup, kv, baton_release, paused_key
-- locks: subscription, key_block, schedule, queue_grant, sleeper, heal_place, watermark, rewind, lease_loss, worker
-- locks: audit, enqueue_run, enqueue_ledger, job_count, counted_day, spark_chunk, inbox_row
-- From format 1 to the tables of release 0.1.0. The commits in between recorded nothing about their tables, so every
-- step here allows for having been done already.

-- New types, sequences and tables ---------------------------------------------------------------
do $$
declare
    v_name text;
    v_definition text;
begin
    for v_name, v_definition in values
        ('job_outcome', '(job_id bigint, state pgbaton.job_state, resolution text, result jsonb, error_message text,
            ended_at timestamptz)'),
        ('next_job', '(verdict text, ordinal integer, id bigint, queue text, job_type text, tags text[],
            priority integer, singleton_key text, attempt integer, max_attempts integer, payload jsonb,
            created_at timestamptz, run_at timestamptz, claimed_at timestamptz, lease_until timestamptz,
            lease_token bigint, headers jsonb)'),
        ('limit_kind', 'enum (''running'', ''rate'', ''burst'', ''key'', ''key_rate'', ''key_burst'')'),
        ('queue_limits', '(queue text, max_running integer, running bigint, key_limit integer, rate_count integer,
            rate_interval interval, rate_burst integer, next_start_at timestamptz, key_rate_count integer,
            key_rate_interval interval, key_rate_burst integer)'),
        ('lanes', '(lane_ids integer[], priorities integer[], are_plain boolean[], watermarks bigint[],
            starts bigint[], heads bigint[])'),
        ('run_outcome', '(id bigint, queue text, part integer, singleton_key text, payload jsonb,
            state pgbaton.job_state, resolution text, attempt integer, claimed_at timestamptz, ended_at timestamptz,
            last_error text, result jsonb)'),
        ('run_report', '(queue text, enqueued bigint, waiting bigint, running bigint, failed bigint, completed bigint,
            stopped bigint, gone bigint, p95 interval, errors jsonb)'),
        ('job_attempt', '(attempt integer, outcome text, claimed_at timestamptz, ended_at timestamptz, worker_id text,
            error_message text, error_stack text)'),
        ('listed_job', '(id bigint, queue text, job_type text, tags text[], priority integer, singleton_key text,
            state pgbaton.job_state, resolution text, attempt integer, max_attempts integer, created_at timestamptz,
            run_at timestamptz, claimed_at timestamptz, started_at timestamptz, ended_at timestamptz, worker_id text,
            error_message text, holds_key boolean)'),
        ('job_range', '(lo bigint, hi bigint, day date, queue_id integer, lane_id integer, state pgbaton.job_state,
            is_live boolean, worker_id text, ended_at timestamptz)'),
        ('search_place', '(at timestamptz, id bigint)'),
        ('search_bounds', '(first_day date, last_day date, first_id bigint, last_id bigint)'),
        ('blocked_place', '(state text, at timestamptz, queue_id integer, changed_at timestamptz, lo bigint,
            held_key text)'),
        ('audit_entry', '(id bigint, at timestamptz, actor text, action text, queue text, job_id bigint,
            singleton_key text, reason text)'),
        ('paused_key_info', '(queue text, singleton_key text, paused_at timestamptz)'),
        ('job_dependency', '(job_id bigint, waits_for bigint, queue text, state pgbaton.job_state, resolution text,
            on_failed text, is_settled boolean)'),
        ('blocked_job', '(queue text, job_id bigint, waits_for bigint, waits_for_queue text, state pgbaton.job_state,
            resolution text, last_error text, blocked_since timestamptz)')
    loop
        if to_regtype('pgbaton.' || v_name) is null then
            execute format('create type pgbaton.%I as %s', v_name, v_definition);
        end if;
    end loop;
    for v_name, v_definition in values
        ('job_total', 'wait_jobs bigint[]'), ('job_total', 'wait_seconds double precision'),
        ('queue_limits', 'key_rate_count integer'), ('queue_limits', 'key_rate_interval interval'),
        ('queue_limits', 'key_rate_burst integer')
    loop
        begin
            execute format('alter type pgbaton.%I add attribute %s', v_name, v_definition);
        exception
            when duplicate_column then null;
        end;
    end loop;
end;
$$;
alter type pgbaton.limit_kind add value if not exists 'key_rate';
alter type pgbaton.limit_kind add value if not exists 'key_burst';

create sequence if not exists pgbaton.release_floor_seq as bigint;
create sequence if not exists pgbaton.grant_seq as bigint;
create sequence if not exists pgbaton.sleeper_id_seq as bigint;
create sequence if not exists pgbaton.sleeper_floor_seq as bigint;
create sequence if not exists pgbaton.edge_seq as bigint;
create sequence if not exists pgbaton.permit_seq as bigint;

create table if not exists pgbaton.channel_secret (
    is_only boolean not null default true constraint channel_secret_pkey primary key
    constraint channel_secret_is_only_check check (is_only),
    secret text not null
);

create table if not exists pgbaton.upkeep_failure (
    name text not null constraint upkeep_failure_pkey primary key,
    failed_since timestamptz not null,
    failed_at timestamptz not null,
    code text not null,
    message text not null
);

create table if not exists pgbaton.enqueue_range (
    run_id text not null,
    lo bigint not null,
    queue_id integer not null,
    part integer not null,
    day date not null,
    jobs integer not null,
    los bigint[] not null,
    his bigint[] not null,
    constraint enqueue_range_pkey primary key (run_id, lo)
);

create table if not exists pgbaton.job_edge (
    child_id bigint not null,
    parent_id bigint not null,
    day date not null,
    ordinal integer not null,
    constraint job_edge_pkey primary key (child_id, ordinal)
);

create table if not exists pgbaton.job_wait (
    child_id bigint not null,
    parent_id bigint,
    run_at timestamptz,
    blocked_at timestamptz,
    queue_id integer not null,
    level integer not null,
    no integer not null,
    ordinal integer,
    edges integer not null,
    on_failed text not null,
    constraint job_wait_pkey primary key (child_id, level, no),
    constraint job_wait_on_failed_check check (on_failed in ('wait', 'cancel', 'run'))
);

create table if not exists pgbaton.queue_limit (
    queue_id integer not null references pgbaton.queue (id),
    kind pgbaton.limit_kind not null,
    size integer not null,
    permits integer not null,
    last_no integer not null,
    refill interval,
    constraint queue_limit_pkey primary key (queue_id, kind)
);

create table if not exists pgbaton.permit (
    queue_id integer not null,
    kind pgbaton.limit_kind not null,
    no integer not null,
    version bigint not null,
    units integer not null,
    used integer not null,
    ordinal integer,
    lease_token bigint,
    free_at timestamptz,
    constraint permit_pkey primary key (queue_id, kind, no, version)
) with (fillfactor = 70, autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 5000);

create table if not exists pgbaton.key_start (
    queue_id integer not null,
    singleton_key text not null,
    version bigint not null,
    last_at timestamptz not null,
    put_off_until timestamptz,
    starts timestamptz[] not null,
    constraint key_start_pkey primary key (queue_id, singleton_key, version)
) with (fillfactor = 70, autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 5000);

-- Spans -----------------------------------------------------------------------------------------
do $$
begin
    if to_regclass('pgbaton.ready_span') is not null then
        return;
    end if;
    create table pgbaton.ready_span ()
    inherits (pgbaton.span)
    with (fillfactor = 70, autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 5000);
    create table pgbaton.leased_span ()
    inherits (pgbaton.span)
    with (fillfactor = 70, autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 5000);
    alter table pgbaton.ready_span add constraint ready_span_pkey primary key (hi);
    alter table pgbaton.leased_span add constraint leased_span_pkey primary key (lo);

    -- A span's position was that of its first job and is now that of its last. Watermarks remain lower bounds.
    update only pgbaton.span set position = position + (hi - lo) where hi > lo;
    with moved as (
        delete from only pgbaton.span as s using pgbaton.queue as q
        where q.id = s.queue_id and q.policy = 'standard' and (s.ready or s.lease_until is not null)
        returning s.*
    ), claimable as (
        insert into pgbaton.ready_span select m.* from moved as m where m.ready
    )
    insert into pgbaton.leased_span select m.* from moved as m where not m.ready;
end;
$$;

create or replace view pgbaton.claimable_span as
select s.* from only pgbaton.span as s where s.ready  -- noqa: PRS, RF01
union all
select s.* from pgbaton.ready_span as s;

create or replace view pgbaton.held_span as
select s.* from only pgbaton.span as s where s.lease_until is not null  -- noqa: PRS, RF01
union all
select s.* from pgbaton.leased_span as s;

-- Sequences that carry state --------------------------------------------------------------------
do $$
declare
    v_next constant bigint := nextval('pgbaton.baton_release_id_seq');
begin
    if exists (select from pg_attribute where attrelid = 'pgbaton.baton_release'::regclass and attidentity <> '') then
        if exists (select from pg_extension where extname = 'pgbaton') then
            alter extension pgbaton drop sequence pgbaton.baton_release_id_seq;
        end if;
        alter table pgbaton.baton_release alter column id drop identity;
        create sequence pgbaton.baton_release_id_seq as bigint owned by pgbaton.baton_release.id;
        perform setval('pgbaton.baton_release_id_seq', v_next);
    end if;
    -- Calls look for grants and limits only once these have been used.
    perform nextval('pgbaton.grant_seq') where exists (select from pgbaton.queue_grant);
    perform nextval('pgbaton.edge_seq') where exists (select from pgbaton.queue_limit);
end;
$$;

-- New columns -----------------------------------------------------------------------------------
alter table pgbaton.queue add column if not exists is_limited boolean not null default false;
alter table pgbaton.job add column if not exists waits_since timestamptz;
alter table pgbaton.job_error add column if not exists claimed_at timestamptz, add column if not exists stack text;
alter table pgbaton.kv add column if not exists queue_id integer not null default 0;
alter table pgbaton.worker add column if not exists queue_ids integer[] not null default '{}';
alter table pgbaton.inbox_row add column if not exists after bigint[], add column if not exists on_failed text;

alter table pgbaton.baton_release
alter column id set default case when pg_current_xact_id() is not null then nextval('pgbaton.baton_release_id_seq') end,
alter column singleton_key drop not null,
add column if not exists parent_id bigint;

alter table pgbaton.rewind add column if not exists id bigint not null
default case when pg_current_xact_id() is not null then nextval('pgbaton.baton_release_id_seq') end;

-- Idle workers register again.
truncate pgbaton.sleeper, pgbaton.channel_secret;
alter table pgbaton.sleeper
add column if not exists id bigint not null,
add column if not exists role_name text not null,
add column if not exists registered_by xid8 not null,
add column if not exists seen_from xid8,
add column if not exists is_settled boolean not null default false;
alter table pgbaton.channel_secret
add column if not exists is_only boolean not null default true constraint channel_secret_is_only_check check (is_only);

-- Format 1 did not record the queues of a Spark run: queue 0 stands for all of them.
drop trigger note_enqueue_counts on pgbaton.enqueue_ledger;
alter table pgbaton.enqueue_run add column if not exists queue_ids integer[] not null default '{}';
alter table pgbaton.enqueue_run alter column queue_ids drop default;
alter table pgbaton.enqueue_ledger
drop column if exists attempt,
add column if not exists queue_id integer not null default 0,
add column if not exists queue_ids integer[] not null default '{}';
alter table pgbaton.enqueue_ledger alter column queue_id drop default, alter column queue_ids drop default;

alter table pgbaton.spark_chunk
add column if not exists range_los bigint[],
add column if not exists range_his bigint[],
add column if not exists waits jsonb[];
update pgbaton.spark_chunk set range_los = los, range_his = his
where los is not null and range_los is null;

-- Format 1 accepted any integer, which overflowed when a retry added attempts.
update pgbaton.queue set max_attempts = 1000000000
where max_attempts > 1000000000;
update pgbaton.job set options.max_attempts = 1000000000  -- noqa: RF01, RF03
where (options).max_attempts > 1000000000;

-- Column order ----------------------------------------------------------------------------------
-- Functions build rows by position. Columns are moved to the end in place, so the tables keep their grants. Rows with
-- nothing to copy are not rewritten: streams of finished jobs rely on the xmin of job_error.
do $$
declare
    v_table regclass;
    v_columns text[];
    v_statements text[];
    v_statement text;
begin
    for v_table, v_columns in values
        ('pgbaton.job_error', '{first_xid}'),
        ('pgbaton.rewind', '{lane_id, position}'),
        ('pgbaton.channel_secret', '{secret}'),
        ('pgbaton.sleeper', '{worker_id, role_name, channel, queue_ids, job_types, tags, asleep_at, asleep_until,
            registered_by, seen_from, is_settled}'),
        ('pgbaton.enqueue_run', '{begun_at, parts, fingerprint}'),
        ('pgbaton.enqueue_ledger', '{part, xid, noted_at, jobs, duplicates, queue_ids}'),
        ('pgbaton.spark_chunk', '{payloads, singleton_keys, priorities, job_types, tags, run_ats, dedup_ids,
            order_nos, waits}')
    loop
        select array[
            format('alter table %s ', v_table) || string_agg(
                format('add column moved_%s %s', c.name, format_type(a.atttypid, a.atttypmod)), ', ' order by c.ordinal
            ),
            format(
                'update %s set %s where num_nonnulls(%s) > 0',
                v_table, string_agg(format('moved_%1$s = %1$I', c.name), ', '), string_agg(quote_ident(c.name), ', ')
            )
        ] || array_agg(format(
            'alter table %1$s drop column %2$I; alter table %1$s rename column moved_%2$s to %2$I; '
            || case when a.attnotnull then 'alter table %1$s alter column %2$I set not null' else '' end,
            v_table, c.name
        ))
        into v_statements
        from unnest(v_columns) with ordinality as c (name, ordinal)
        inner join pg_attribute as a on a.attrelid = v_table and a.attname = c.name;
        foreach v_statement in array v_statements loop
            execute v_statement;
        end loop;
    end loop;
end;
$$;
alter table pgbaton.sleeper alter column is_settled set default false;
alter table pgbaton.spark_chunk
alter column range_los set storage external,
alter column range_his set storage external,
alter column payloads set storage external,
alter column singleton_keys set storage external,
alter column priorities set storage external,
alter column job_types set storage external,
alter column tags set storage external,
alter column run_ats set storage external,
alter column dedup_ids set storage external,
alter column order_nos set storage external,
alter column waits set storage external;

-- Keys and indexes ------------------------------------------------------------------------------
alter table pgbaton.lane drop constraint if exists lane_key;
alter table pgbaton.key_block drop constraint if exists key_block_queue_id_fkey;
alter table pgbaton.job_count drop constraint if exists job_count_queue_id_fkey;
alter table pgbaton.kv
drop constraint if exists kv_pkey, add constraint kv_pkey primary key (key, queue_id);
alter table pgbaton.worker
drop constraint if exists worker_pkey, add constraint worker_pkey primary key (worker_id, queue_ids);
alter table pgbaton.rewind
drop constraint if exists rewind_pkey, add constraint rewind_pkey primary key (id);
alter table pgbaton.sleeper
drop constraint if exists sleeper_pkey, add constraint sleeper_pkey primary key (id);
alter table pgbaton.channel_secret
drop constraint if exists channel_secret_pkey, add constraint channel_secret_pkey primary key (is_only);
alter table pgbaton.enqueue_run
drop constraint if exists enqueue_run_pkey, add constraint enqueue_run_pkey primary key (run_id, queue_ids);
alter table pgbaton.enqueue_ledger
drop constraint if exists enqueue_ledger_pkey, add constraint enqueue_ledger_pkey primary key (run_id, queue_id, part);
alter table pgbaton.rewind replica identity default;

drop index pgbaton.span_due_idx, pgbaton.dedup_job_id_idx;
create index if not exists ready_span_token_idx on pgbaton.ready_span (lease_token) where lease_token is not null;
create index if not exists leased_span_lease_idx on pgbaton.leased_span (lease_until);
create index if not exists leased_span_token_idx on pgbaton.leased_span (lease_token);
create index if not exists lane_labels_idx on pgbaton.lane (queue_id, priority, job_type, tags, id);
create index if not exists job_history_finished_idx on pgbaton.job_history using brin (finished_at)
with (pages_per_range = 64, autosummarize = on);
create index if not exists queue_grant_role_name_idx on pgbaton.queue_grant (role_name);
create index if not exists audit_set_aside_idx on pgbaton.audit (at) where action = 'set_aside';
create index if not exists sleeper_worker_id_idx on pgbaton.sleeper (worker_id, id);
create index if not exists audit_queue_idx on pgbaton.audit (queue, id);
create index if not exists audit_job_id_idx on pgbaton.audit (job_id, id) where job_id is not null;
create index if not exists job_edge_parent_id_idx on pgbaton.job_edge (parent_id);
create index if not exists job_wait_parent_id_idx on pgbaton.job_wait (parent_id) where parent_id is not null;
create index if not exists job_wait_blocked_idx on pgbaton.job_wait (blocked_at) where blocked_at is not null;
create index if not exists key_start_last_at_idx on pgbaton.key_start (queue_id, last_at);
create index if not exists ready_span_line_idx on pgbaton.ready_span (lane_id, position);
create index if not exists span_due_idx on pgbaton.span (run_at, queue_id, changed_at, lo)
where not ready and state in ('pending', 'retry', 'unknown_retry', 'failed');
create index if not exists dedup_job_id_idx on pgbaton.dedup (queue_id, job_id);
create index if not exists rewind_lane_idx on pgbaton.rewind (lane_id, id);
create index if not exists enqueue_run_begun_idx on pgbaton.enqueue_run (begun_at);
