"""pgbaton's SQL compared with that of other queues."""
