-- A sentence about the latest change that one of these actions made to a queue in the last day, among the queue's
-- latest 20. setting: only a change of this setting. Null results if there is none, or the caller may not see changes.
create or replace function pgbaton._latest_change(
    queue text, now timestamptz, actions text[], setting text, out at timestamptz, out sentence text
)
language plpgsql stable
as $$
begin
    select c.at, format(
        case a.action when 'pause_queue' then 'Paused by %s %s ago.' else 'Changed by %s %s ago: %s.' end,
        a.actor, pgbaton._duration_text(now - c.at), pgbaton._change_text(c.change, c.changed_values)
    )
    into at, sentence
    from pgbaton._latest_changes(queue) as c
    cross join lateral (select n.* from pgbaton.audit as n where n.id = c.audit_id and n.at = c.at offset 0) as a
    where a.action = any (actions) and c.at > now - interval '1 day'
        and (setting is null or c.changed_values @> jsonb_build_array(jsonb_build_object('setting', setting)))
    order by c.at desc, c.audit_id desc
    limit 1;
    if found and not pgbaton._may_see_changes(queue) then
        at := null;
        sentence := null;
    end if;
end;
$$;
