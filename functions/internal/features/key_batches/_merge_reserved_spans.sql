-- Inserts the reserved spans into the sorted leased spans, each behind the holder of its key and with that holder's
-- lease, and counts the jobs. Drops reserved spans whose holder is not among the spans.
create or replace function pgbaton._merge_reserved_spans(
    inout spans pgbaton.span[], reserved pgbaton.span[], out jobs bigint
)
language plpgsql immutable
as $$
begin
    select
        array_agg(
            case
                when m.ordinal is not null then m.span
                else pgbaton._leased_part(m.span, (m.span).lo, (m.span).hi, m.holder, 'waiting')
            end
            order by coalesce(m.ordinal, m.holder_ordinal), (m.span).key_position
        ),
        sum((m.span).hi - (m.span).lo + 1)
    into spans, jobs
    from (
        select u.*, first_value(u.span) over w as holder, first_value(u.ordinal) over w as holder_ordinal
        from (select unnest(spans || reserved) as span, generate_subscripts(spans, 1) as ordinal) as u
        window w as (partition by (u.span).queue_id, (u.span).singleton_key collate "C" order by u.ordinal)
    ) as m
    where m.holder_ordinal is not null;
end;
$$;
