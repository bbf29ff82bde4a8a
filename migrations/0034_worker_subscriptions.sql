-- list_workers says which queues and job types a worker handles.
alter type pgbaton.worker_info add attribute subscribed_queues text[], add attribute subscribed_job_types text[];
