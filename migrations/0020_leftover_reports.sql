-- Workers report which runs of their periodic tasks they cannot execute.
create table pgbaton.leftover_report (
    queue_id integer not null,
    singleton_key text not null,
    worker_id text not null,
    job_ids bigint[] not null,
    reported_at timestamptz not null,
    reporting_since timestamptz not null,
    stopped_at timestamptz,
    constraint leftover_report_pkey primary key (queue_id, singleton_key, worker_id)
);
