-- Writes an entry to the audit log for each job of these spans, in their order.
create or replace function pgbaton._audit_spans(action text, spans pgbaton.span[], reason text)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_actor constant text := pgbaton._actor();
    v_reason constant text := pgbaton._truncate_text(reason, 4096);
begin
    insert into pgbaton.audit (at, actor, action, queue, job_id, singleton_key, reason)
    select v_now, v_actor, _audit_spans.action, q.name, generate_series(s.lo, s.hi), s.singleton_key, v_reason
    from unnest(spans) as s
    cross join lateral (select n.name from pgbaton.queue as n where n.id = s.queue_id offset 0) as q;
end;
$$;
