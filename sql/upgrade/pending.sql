-- Finds the migrations that the database lacks, and the repeatable scripts that must run again.
do $$
declare
    v_checksums constant jsonb := '@checksums@';
    v_locks constant jsonb := '@locks@';
    v_applied constant jsonb := current_setting('pgbaton.applied_scripts');
    v_pending text[];
begin
    v_pending := array(
        select s.key from jsonb_each(v_checksums) as s
        where not v_applied ? s.key or (s.key like 'replay/%' and v_applied -> s.key <> s.value)
    );
    -- A migration may drop a view or trigger that is in its way: the script that locks the same relation restores it.
    v_pending := v_pending || array(
        select s.key from jsonb_each(v_locks) as s
        where s.key like 'replay/%' and s.value ?| array(
            select jsonb_array_elements_text(v_locks -> p.script) from unnest(v_pending) as p (script)
        )
    );
    perform set_config('pgbaton.pending_scripts', v_pending::text, true);
end;
$$;
