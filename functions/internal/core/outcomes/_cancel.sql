-- Cancels detached spans. Running jobs become cancelling, jobs that were never claimed become unscheduled, and the
-- others become stopped.
create or replace function pgbaton._cancel(spans pgbaton.span[])
returns void
language plpgsql volatile
as $$
declare
    v_span pgbaton.span;
    v_running pgbaton.span[] := '{}';
begin
    spans := coalesce(pgbaton._activate_reserved(spans), '{}');
    foreach v_span in array spans loop
        if v_span.state in ('active', 'cancelling') then
            v_span.state := 'cancelling';
            v_running := array_append(v_running, v_span);
        end if;
    end loop;
    perform pgbaton._insert_spans(v_running);
    perform pgbaton._archive(
        array(
            select s::pgbaton.span from unnest(spans) as s
            where s.state in ('waiting', 'pending') and s.claimed_at is null and s.lease_token is null
        ),
        'unscheduled'
    );
    perform pgbaton._archive(
        array(
            select s::pgbaton.span from unnest(spans) as s
            where s.state in ('retry', 'unknown_retry')
                or (s.state in ('waiting', 'pending') and num_nonnulls(s.claimed_at, s.lease_token) > 0)
        ),
        'stopped'
    );
end;
$$;
