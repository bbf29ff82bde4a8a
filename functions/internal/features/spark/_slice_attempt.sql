-- The attempt under which the chunks of a slice are staged, so that the primary key finds them.
create or replace function pgbaton._slice_attempt(seed uuid, slice integer)
returns uuid
language sql immutable parallel safe
as $$ select encode(substr(sha256(uuid_send(seed) || int4send(slice)), 1, 16), 'hex')::uuid $$;
