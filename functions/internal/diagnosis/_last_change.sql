-- The latest change that this action made to a queue in the last day, among the queue's latest 20: when it was, and a
-- sentence about it. setting: only a change of this setting. Both results are null if there is none.
create or replace function pgbaton._last_change(
    queue text, now timestamptz, action text, setting text, out at timestamptz, out sentence text
)
language plpgsql stable
as $$
begin
    if action is null then
        return;
    end if;
    select c.at, format(
        case a.action when 'pause_queue' then 'Paused by %s %s ago.' else 'Changed by %s %s ago: %s.' end,
        a.actor, pgbaton._duration_text(now - c.at), pgbaton._change_text(c.change)
    )
    into at, sentence
    from (
        -- A range, so that the planner cannot prefer the primary key.
        select n.* from pgbaton.setting_change as n
        where n.queue between _last_change.queue and _last_change.queue
        order by n.queue desc, n.at desc, n.audit_id desc
        limit 20
    ) as c
    cross join lateral (select n.* from pgbaton.audit as n where n.id = c.audit_id and n.at = c.at offset 0) as a
    where a.action = _last_change.action and c.at > now - interval '1 day'
        -- Only the stored text says which settings changed. It ends with the description, which is a user's text.
        and (setting is null or strpos(split_part(c.change, 'description from ', 1), setting || ' from ') > 0)
    order by c.at desc, c.audit_id desc
    limit 1;
end;
$$;
