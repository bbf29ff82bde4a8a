-- Writes an operator's action to the audit log.
create or replace function pgbaton._audit(
    action text, queue text, job_id bigint, singleton_key text, reason text
)
returns void
language sql volatile
as $$
    insert into pgbaton.audit (at, actor, action, queue, job_id, singleton_key, reason)
    values (
        pgbaton._now(), pgbaton._actor(), action, queue, job_id, singleton_key, pgbaton._truncate_text(reason, 4096)
    )
$$;
