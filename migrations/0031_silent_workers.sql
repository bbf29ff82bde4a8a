-- list_workers says which workers have stopped sending heartbeats.
alter type pgbaton.worker_info add attribute is_silent boolean;
