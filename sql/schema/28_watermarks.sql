-- Where scans start, so that they skip the dead index entries that an old snapshot keeps.

create table pgbaton.watermark (
    kind text not null,
    lane_id integer not null,
    value bigint not null,
    below_xid xid8 not null,
    recorded_at timestamptz not null
);
comment on table pgbaton.watermark is
'Bounds at which scans start, so that they skip the dead index entries that an old snapshot keeps. New values are
inserted and the highest counts, because a frequently updated row would pile up dead versions itself. The kinds:
lane: the lane has no claimable span below value.
turn: the ring has no turn below value.
horizon, release_horizon: all positions, or ids of baton_release, up to value were allocated by transactions older than
below_xid.
released: where scans of baton_release start.
due, lease: no job is due, or no lease expires, before value.
sweep, maintenance: when the periodic sweep, or run_maintenance, last ran.
clock: the latest time that the clock showed before it was set back.
Other kinds: where a cleanup task stopped, or when it last ran.';
comment on column pgbaton.watermark.kind is 'What the value means; see the comment on the table.';
comment on column pgbaton.watermark.lane_id is
'lane: the lane. turn: the ring, or for joint turns their queue. clock: 1 once the stored times were repaired.
A cleanup task: its queue, if any. Otherwise 0.';
comment on column pgbaton.watermark.value is 'The bound: a position, an id, or microseconds since 1970.';
comment on column pgbaton.watermark.below_xid is
'The bound is valid once every transaction below this id has finished.';
comment on column pgbaton.watermark.recorded_at is 'When it was recorded.';

create index watermark_value_idx on pgbaton.watermark (kind, lane_id, value);
-- No primary key, so a publication for all tables needs this to allow updates and deletes.
alter table pgbaton.watermark replica identity full;

create table pgbaton.rewind (
    -- Allocated like baton_release.id and from the same sequence, so that one watermark covers both tables.
    id bigint not null default case
        when pg_current_xact_id() is not null then nextval('pgbaton.baton_release_id_seq')
    end constraint rewind_pkey primary key,
    lane_id integer not null,
    position bigint not null
);
comment on table pgbaton.rewind is
'Positions below a lane''s watermark that became claimable again, such as those of released or recovered jobs. Scans
start there until those jobs are claimed.';
comment on column pgbaton.rewind.id is 'A new id each time the row is written.';
comment on column pgbaton.rewind.lane_id is 'The lane.';
comment on column pgbaton.rewind.position is 'Where scans of the lane start.';

create index rewind_lane_idx on pgbaton.rewind (lane_id, id);
