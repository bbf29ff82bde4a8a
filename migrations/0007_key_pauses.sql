-- Lets pause_key leave the row of the queue alone.
create sequence pgbaton.pause_xid_seq as bigint;
