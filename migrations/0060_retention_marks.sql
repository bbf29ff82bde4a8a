-- How far retention has deleted, so that a stream of finished jobs can tell that it has missed some.

create table pgbaton.retention_mark (
    xid xid8 not null,
    last_id bigint not null,
    finished_at timestamptz not null,
    queue_id integer not null,
    constraint retention_mark_pkey primary key (queue_id, xid, last_id)
);
