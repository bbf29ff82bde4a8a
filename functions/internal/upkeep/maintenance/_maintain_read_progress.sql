-- What record_progress stored: whether the last call of run_maintenance left work, the row at which each task
-- continues, and the recent timeouts.
create or replace function pgbaton._maintain_read_progress(at timestamptz)
returns jsonb
language plpgsql volatile
as $$
declare
    v_cursors constant jsonb := (select p.cursors from pgbaton.heal_place as p);
begin
    return jsonb_build_object(
        'is_unfinished', v_cursors ? 'unfinished',
        'places', coalesce(v_cursors -> 'places', '{}'),
        'timeouts', (
            select coalesce(jsonb_object_agg(t.task, t.timeout), '{}')
            from jsonb_each(v_cursors -> 'timeouts') as t (task, timeout)
            where pgbaton._from_micros((t.timeout ->> 'at')::bigint) between at - interval '30 minutes' and at
        )
    );
end;
$$;
